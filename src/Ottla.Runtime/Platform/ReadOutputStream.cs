using System.Runtime.InteropServices;
using Ottla.Runtime.Processes;

namespace Ottla.Runtime.Platform;

/// <summary>
/// A standard output stream that detects when its output is no longer read (a closed pipe, as in `... | head`), and
/// reports other write errors too, such as a full disk. .NET's own stream ignores a closed pipe, so a tool would write
/// forever.
/// </summary>
/// <param name="ended">
/// Called once with the system's error message, or with null for a closed pipe. Later writes are discarded.
/// </param>
/// <param name="descriptor">Standard output. On Unix, it can also be standard error or a pipe.</param>
public sealed partial class ReadOutputStream(Action<string?> ended, int descriptor = ReadOutputStream.StandardOutput)
    : Stream,
        ICountedOutput
{
    private const int StandardOutput = 1;
    private const int Interrupted = 4;
    private const int BrokenPipe = 32;
    private const int WouldBlock = 11;
    private const int WouldBlockOnMac = 35;
    private const short PollOut = 4;

    private const int WindowsStandardOutput = -11;
    private const int WindowsBrokenPipe = 109;
    private const int WindowsPipeClosing = 232;
    private const int WindowsPipeNotConnected = 233;

    private Stream? _windowsConsole;

    /// <inheritdoc/>
    public long BytesWritten { get; private set; }

    /// <inheritdoc/>
    public bool HasFailed { get; private set; }

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty && !HasFailed)
        {
            var written = OperatingSystem.IsWindows() ? WriteOnWindows(buffer) : WriteOnUnix(buffer);
            BytesWritten += written;
            buffer = buffer[written..];
        }
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Flush()
    {
        // Nothing is buffered.
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    private int WriteOnUnix(ReadOnlySpan<byte> buffer)
    {
        var written = (int)Write(descriptor, buffer, buffer.Length);
        if (written >= 0)
            return written;
        var error = Marshal.GetLastPInvokeError();
        if (error is WouldBlock or WouldBlockOnMac)
        {
            // The descriptor is non-blocking and the reader is slow. The next write reports any error.
            var request = new PollRequest { Descriptor = descriptor, Events = PollOut };
            _ = Poll(ref request, 1, Timeout.Infinite);
        }
        else if (error != Interrupted)
            Fail(error, isReaderGone: error == BrokenPipe);

        return 0;
    }

    private int WriteOnWindows(ReadOnlySpan<byte> buffer)
    {
        if (!Console.IsOutputRedirected)
        {
            _windowsConsole ??= Console.OpenStandardOutput();
            _windowsConsole.Write(buffer);
            return buffer.Length;
        }

        if (WriteFile(GetStdHandle(WindowsStandardOutput), buffer, buffer.Length, out var written, 0) != 0)
            return written;
        var error = Marshal.GetLastPInvokeError();
        Fail(error, isReaderGone: error is WindowsBrokenPipe or WindowsPipeClosing or WindowsPipeNotConnected);
        return 0;
    }

    private void Fail(int error, bool isReaderGone)
    {
        HasFailed = true;
        ended(isReaderGone ? null : Marshal.GetPInvokeErrorMessage(error));
    }

    [LibraryImport("libc", EntryPoint = "write", SetLastError = true)]
    private static partial nint Write(int descriptor, ReadOnlySpan<byte> bytes, nint count);

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(ref PollRequest request, nuint count, int timeoutMs);

    [LibraryImport("kernel32")]
    private static partial nint GetStdHandle(int which);

    [LibraryImport("kernel32", SetLastError = true)]
    private static partial int WriteFile(
        nint handle,
        ReadOnlySpan<byte> bytes,
        int count,
        out int written,
        nint overlapped
    );

    /// <summary>`struct pollfd`.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct PollRequest
    {
        public int Descriptor;
        public short Events;
        public short ReturnedEvents;
    }
}
