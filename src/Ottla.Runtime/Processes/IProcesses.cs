namespace Ottla.Runtime.Processes;

/// <summary>Starts child processes. The real implementation is in Platform/, and tests have their own.</summary>
public interface IProcesses
{
    /// <summary>Starts another instance of this program, with its output redirected to a file.</summary>
    /// <param name="arguments">The arguments after the program's name.</param>
    /// <param name="outputFile">Receives standard output and standard error. It is created or appended to.</param>
    /// <exception cref="IOException">The process cannot be started.</exception>
    IChildProcess StartSelf(IReadOnlyList<string> arguments, string outputFile);
}

/// <summary>A process that this one started.</summary>
public interface IChildProcess : IDisposable
{
    int Id { get; }

    /// <summary>
    /// Completes with the exit status, which is 128 plus the signal's number if a signal ended the process.
    /// </summary>
    Task<int> Ended { get; }

    /// <summary>Does nothing to a process that has ended.</summary>
    /// <exception cref="IOException">The system has no such signal. Windows can only terminate and kill.</exception>
    void Signal(ProcessSignal signal);
}

/// <summary>The signals that can be sent to a child process.</summary>
public enum ProcessSignal
{
    /// <summary>Stops the process gracefully (SIGTERM).</summary>
    Terminate,

    /// <summary>Kills the process immediately (SIGKILL).</summary>
    Kill,

    /// <summary>Suspends the process (SIGSTOP). Its sockets stay open, but it does not respond.</summary>
    Freeze,

    /// <summary>Resumes the process (SIGCONT).</summary>
    Thaw,
}
