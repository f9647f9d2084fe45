using Ottla.RecordSets.Decoding;

namespace Ottla.RecordSets.Files;

/// <summary>What a line of an export says about its record, so that an import can write it correctly.</summary>
/// <param name="PartitionCount">The number of partitions of the record's topic.</param>
/// <param name="IsDecoded">The line is for reading, and does not have the stored bytes.</param>
public readonly record struct RecordLabels(
    string? Topic = null,
    int? PartitionCount = null,
    SchemaFingerprints Schemas = default,
    bool IsDecoded = false
);
