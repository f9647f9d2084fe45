using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Ottla.Runtime.Network;

namespace Ottla.Runtime.Platform.Polling;

/// <summary>
/// An owned file descriptor. It is closed only after the last call that uses it has returned, so its number cannot be
/// reused during a call.
/// </summary>
internal sealed partial class Descriptor : SafeHandleMinusOneIsInvalid
{
    public Descriptor()
        : base(ownsHandle: true) { }

    public Descriptor(int number)
        : base(ownsHandle: true) => SetHandle(number);

    private Descriptor(nint number, bool ownsHandle)
        : base(ownsHandle) => SetHandle(number);

    /// <summary>Returns the same descriptor with its own reference count. It does not keep this one open.</summary>
    public Descriptor Borrow() => new(handle, ownsHandle: false);

    protected override bool ReleaseHandle() => Close((int)handle) == 0;

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int descriptor);
}

/// <summary>
/// Linux system calls for sockets and epoll(7). After a negative result, errno is in
/// <see cref="Marshal.GetLastPInvokeError"/>.
/// </summary>
internal static partial class LinuxSocketCalls
{
    // epoll events: EPOLLIN, EPOLLOUT, EPOLLERR, EPOLLHUP, EPOLLRDHUP and EPOLLET.
    public const uint EpollIn = 0x001;
    public const uint EpollOut = 0x004;
    public const uint EpollError = 0x008;
    public const uint EpollHangUp = 0x010;
    public const uint EpollPeerClosed = 0x2000;
    public const uint EdgeTriggered = 1u << 31;

    // errno values: EINTR, EAGAIN, ENFILE, EMFILE, ENOMEM and ENOBUFS.
    public const int Interrupted = 4;
    public const int WouldBlock = 11;
    public const int TooManyFilesInSystem = 23;
    public const int TooManyFiles = 24;
    public const int NoMemory = 12;
    public const int NoBuffers = 105;

    // Flags of send(2).
    public const int MsgNoSignal = 0x4000;
    public const int MsgMore = 0x8000;

    /// <summary>SOCK_NONBLOCK and SOCK_CLOEXEC.</summary>
    public const int NonBlockingCloseOnExec = 0x800 | 0x80000;

    private const int ShutdownReadWrite = 2;
    private const int FamilyIPv4 = 2;
    private const int FamilyIPv6 = 10;
    private const int SockStream = 1;
    private const int LevelSocket = 1;
    private const int SocketErrorOption = 4;
    private const int SendBufferOption = 7;
    private const int ReceiveBufferOption = 8;
    private const int LevelTcp = 6;
    private const int TcpNoDelayOption = 1;
    private const int TcpCorkOption = 3;
    private const int SockaddrIPv6Bytes = 28;

    /// <summary>FIONREAD.</summary>
    private const int CountUnreadBytes = 0x541B;

    private const int EpollCtlAdd = 1;
    private const int CloseOnExec = 0x80000;
    private const int NonBlocking = 0x800;

    /// <summary>
    /// The offset of the data field in struct epoll_event, which is packed on x86 and naturally aligned elsewhere.
    /// </summary>
    private static readonly int EventDataOffset = IsX86Family ? 4 : 8;

    public static readonly int EventBytes = EventDataOffset + sizeof(long);

    private static bool IsX86Family => RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.X86;

    public static Descriptor NewEpoll() => DescriptorOrThrow(EpollCreate(CloseOnExec), "epoll_create1");

    public static Descriptor NewEventFd() => DescriptorOrThrow(EventFd(0, CloseOnExec | NonBlocking), "eventfd");

    /// <summary>Adds a descriptor to the epoll set. Its events carry <paramref name="id"/>.</summary>
    public static void AddToEpollSet(Descriptor epoll, SafeHandle watched, long id, uint events)
    {
        Span<byte> epollEvent = stackalloc byte[EventBytes];
        MemoryMarshal.Write(epollEvent, events);
        MemoryMarshal.Write(epollEvent[EventDataOffset..], id);
        if (EpollCtl(epoll, EpollCtlAdd, watched, ref MemoryMarshal.GetReference(epollEvent)) < 0)
            throw SyscallError("epoll_ctl");
    }

    /// <summary>Decodes one event from the buffer that epoll_wait has filled.</summary>
    public static (uint Events, long Id) EventAt(ReadOnlySpan<byte> events, int index)
    {
        var entry = events[(index * EventBytes)..];
        return (MemoryMarshal.Read<uint>(entry), MemoryMarshal.Read<long>(entry[EventDataOffset..]));
    }

    /// <summary>Returns 0 if the clock cannot be read.</summary>
    public static long CpuNanoseconds(int clock)
    {
        Span<long> time = stackalloc long[2];
        if (ClockGetTime(clock, time) != 0)
            return 0;
        var (seconds, nanoseconds) = (time[0], time[1]);
        return (seconds * 1_000_000_000) + nanoseconds;
    }

    /// <summary>A TCP socket that does not block.</summary>
    public static Descriptor NewSocket(bool isIPv6) =>
        DescriptorOrThrow(Socket(isIPv6 ? FamilyIPv6 : FamilyIPv4, SockStream | NonBlockingCloseOnExec, 0), "socket");

    /// <summary>Sets TCP_NODELAY and the buffer sizes.</summary>
    public static void Configure(Descriptor socket, TcpOptions options)
    {
        Set(LevelTcp, TcpNoDelayOption, 1);
        if (options.SendBufferBytes > 0)
            Set(LevelSocket, SendBufferOption, options.SendBufferBytes);
        if (options.ReceiveBufferBytes > 0)
            Set(LevelSocket, ReceiveBufferOption, options.ReceiveBufferBytes);

        void Set(int level, int option, int value)
        {
            if (SetOption(socket, level, option, ref value, sizeof(int)) < 0)
                throw SyscallError("setsockopt");
        }
    }

    /// <summary>
    /// Sets TCP_CORK, which holds back partial packets. If it is unsupported, they are only sent sooner.
    /// </summary>
    public static void SetCork(Descriptor socket, bool isCorked)
    {
        var value = isCorked ? 1 : 0;
        _ = SetOption(socket, LevelTcp, TcpCorkOption, ref value, sizeof(int));
    }

    /// <summary>
    /// Starts a non-blocking connect. Returns 0 if it has completed, and otherwise errno, which may be EINPROGRESS.
    /// </summary>
    public static int TryConnect(Descriptor socket, ReadOnlySpan<byte> address) =>
        Connect(socket, address, address.Length) == 0 ? 0 : Marshal.GetLastPInvokeError();

    /// <summary>Returns the result of a pending connect (SO_ERROR), which is 0 on success.</summary>
    public static int GetSocketError(Descriptor socket)
    {
        var length = sizeof(int);
        return GetOption(socket, LevelSocket, SocketErrorOption, out var error, ref length) < 0
            ? Marshal.GetLastPInvokeError()
            : error;
    }

    /// <summary>Returns the number of bytes that a receive would find, or 0 if that is unknown.</summary>
    public static int UnreadBytes(Descriptor socket)
    {
        try
        {
            return Control(socket, CountUnreadBytes, out var count) < 0 ? 0 : count;
        }
        catch (ObjectDisposedException)
        {
            return 0;
        }
    }

    /// <summary>Detects a TCP self-connect, in which both ends have the same address and port.</summary>
    public static bool IsConnectedToItself(SafeHandle socket, ReadOnlySpan<byte> remote)
    {
        Span<byte> local = stackalloc byte[remote.Length];
        var length = local.Length;
        if (SocketName(socket, local, ref length) < 0)
            return false;
        // In a sockaddr, the port is at offset 2. The address is at offset 4 for IPv4, and at offset 8, after the flow
        // label, for IPv6.
        var addressRange = remote.Length == SockaddrIPv6Bytes ? 8..24 : 4..8;
        var isSamePort = local[2..4].SequenceEqual(remote[2..4]);
        return isSamePort && local[addressRange].SequenceEqual(remote[addressRange]);
    }

    /// <summary>
    /// Ends a connection or stops listening. Unlike a close, it also works while a starting child process has a copy of
    /// the descriptor.
    /// </summary>
    public static void Shutdown(SafeHandle socket)
    {
        try
        {
            _ = Shutdown(socket, ShutdownReadWrite);
        }
        catch (ObjectDisposedException)
        {
            // It is closed already.
        }
    }

    public static IOException SyscallError(string call) => SyscallError(call, Marshal.GetLastPInvokeError());

    public static IOException SyscallError(string call, int error) =>
        new($"{call} failed: {Marshal.GetPInvokeErrorMessage(error)}");

    [LibraryImport("libc", EntryPoint = "epoll_wait", SetLastError = true)]
    public static partial int EpollWait(Descriptor epoll, Span<byte> events, int eventsMax, int timeoutMs);

    [LibraryImport("libc", EntryPoint = "recv", SetLastError = true)]
    public static partial nint Receive(Descriptor socket, Span<byte> buffer, nint length, int flags);

    [LibraryImport("libc", EntryPoint = "send", SetLastError = true)]
    public static partial nint Send(Descriptor socket, ReadOnlySpan<byte> bytes, nint length, int flags);

    [LibraryImport("libc", EntryPoint = "accept4", SetLastError = true)]
    public static partial int Accept(SafeHandle listening, Span<byte> address, ref int addressLength, int flags);

    [LibraryImport("libc", EntryPoint = "socket", SetLastError = true)]
    private static partial int Socket(int family, int type, int protocol);

    [LibraryImport("libc", EntryPoint = "connect", SetLastError = true)]
    private static partial int Connect(Descriptor socket, ReadOnlySpan<byte> address, int length);

    [LibraryImport("libc", EntryPoint = "setsockopt", SetLastError = true)]
    private static partial int SetOption(Descriptor socket, int level, int option, ref int value, int length);

    [LibraryImport("libc", EntryPoint = "getsockopt", SetLastError = true)]
    private static partial int GetOption(Descriptor socket, int level, int option, out int value, ref int length);

    [LibraryImport("libc", EntryPoint = "getsockname", SetLastError = true)]
    private static partial int SocketName(SafeHandle socket, Span<byte> address, ref int length);

    [LibraryImport("libc", EntryPoint = "shutdown", SetLastError = true)]
    private static partial int Shutdown(SafeHandle socket, int how);

    [LibraryImport("libc", EntryPoint = "write", SetLastError = true)]
    public static partial nint Write(Descriptor eventFd, in long value, nint length);

    private static Descriptor DescriptorOrThrow(int descriptor, string call) =>
        descriptor < 0 ? throw SyscallError(call) : new Descriptor(descriptor);

    [LibraryImport("libc", EntryPoint = "epoll_create1", SetLastError = true)]
    private static partial int EpollCreate(int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl", SetLastError = true)]
    private static partial int EpollCtl(Descriptor epoll, int operation, SafeHandle watched, ref byte epollEvent);

    [LibraryImport("libc", EntryPoint = "ioctl")]
    private static partial int Control(Descriptor socket, nuint request, out int value);

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int ClockGetTime(int clock, Span<long> time);

    [LibraryImport("libc", EntryPoint = "eventfd", SetLastError = true)]
    private static partial int EventFd(uint value, int flags);
}
