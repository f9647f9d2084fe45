namespace Ottla.Cli.Dumping;

/// <summary>The output options of `dump-log`.</summary>
/// <param name="PrintsRecords">Whether to print the records of each batch.</param>
/// <param name="PrintsKeysAndValues">Whether to print keys and values.</param>
/// <param name="SkipMetadata">Whether to omit everything but a record's key and value.</param>
/// <param name="MaxBytes">How much of a log to read.</param>
internal sealed record DumpSettings(
    bool PrintsRecords,
    bool PrintsKeysAndValues,
    bool SkipMetadata,
    int MaxBytes,
    IRecordDecoder Decoder
);

/// <summary>Converts record keys and values to text.</summary>
internal interface IRecordDecoder
{
    /// <summary>Decodes a record. A null key or value in the result is not printed.</summary>
    /// <exception cref="Options.ToolException">The record does not match the selected decoder.</exception>
    DecodedRecord Decode(long offset, ReadOnlyMemory<byte>? key, ReadOnlyMemory<byte>? value);
}

internal readonly record struct DecodedRecord(string? Key, string? Value);
