using System.Runtime.InteropServices;

namespace Ottla.Runtime.Platform;

/// <summary>Checks for OpenSSL, which .NET needs on Linux for TLS, hashes and secure random numbers.</summary>
/// <remarks>If it is missing, .NET aborts the process on first use, so callers must check beforehand.</remarks>
public static class OpenSsl
{
    /// <summary>The error message for a missing library.</summary>
    public const string Advice = "This needs OpenSSL, which is not installed here (Debian: apt-get install libssl3).";

    /// <summary>The names by which .NET looks for it.</summary>
    private static readonly string[] _names = ["libssl.so.3", "libssl.so.1.1"];

    public static bool IsMissing { get; } =
        OperatingSystem.IsLinux() && !_names.Any(static name => NativeLibrary.TryLoad(name, out _));
}
