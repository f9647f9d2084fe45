using System.Runtime.InteropServices;

namespace Ottla.Runtime.Platform;

/// <summary>The terminal of standard output.</summary>
public static partial class Terminal
{
    private const int StandardOutput = 1;
    private const nuint GetWindowSize = 0x5413; // TIOCGWINSZ

    /// <summary>The width in columns, or 0 if it is unknown.</summary>
    /// <remarks>
    /// On Linux it avoids Console.WindowWidth, which initializes the terminal with escape sequences that change the
    /// arrow keys.
    /// </remarks>
    public static int Columns
    {
        get
        {
            if (!OperatingSystem.IsLinux())
                return Console.IsOutputRedirected ? 0 : Console.WindowWidth;
            return Ioctl(StandardOutput, GetWindowSize, out var size) == 0 ? size.Columns : 0;
        }
    }

    [LibraryImport("libc", EntryPoint = "ioctl")]
    private static partial int Ioctl(int descriptor, nuint request, out WindowSize size);

    [StructLayout(LayoutKind.Sequential)]
    private readonly struct WindowSize
    {
        private readonly ushort _rows;
        public readonly ushort Columns;
        private readonly ushort _width;
        private readonly ushort _height;
    }
}
