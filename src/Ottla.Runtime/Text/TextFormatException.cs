namespace Ottla.Runtime.Text;

/// <summary>Text input is invalid. The message is the cause; the caller adds the name of the file.</summary>
public sealed class TextFormatException(int line, string cause) : FormatException(cause)
{
    /// <summary>The line of the fault, from 1.</summary>
    public int Line { get; } = line;
}
