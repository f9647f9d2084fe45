using Ottla.Metadata.Records;
using Ottla.Protocol.Batches;
using Ottla.Protocol.Wire;
using Ottla.Runtime.Files;

namespace Ottla.TestSupport.Nodes;

/// <summary>
/// Edits the metadata log of a stopped <see cref="TestNode"/>, as another release could have left it.
/// </summary>
internal static class StoredMetadata
{
    public static void Append(IFileSystem files, params object[] records)
    {
        const string path = "/data/__cluster_metadata-0/00000000000000000000.log";
        var stored = files.ReadAll(path, int.MaxValue);
        var batches = new BatchReader(stored, checkCrc: true);
        var options = new BatchOptions();
        while (batches.Next())
            options = new()
            {
                BaseOffset = batches.Header.NextOffset,
                PartitionLeaderEpoch = batches.Header.PartitionLeaderEpoch,
            };

        using var batch = new BatchBuilder(options);
        foreach (var record in records)
        {
            using var writer = new MessageWriter();
            MetadataRecordWriter.Write(writer, new VersionedRecord(record));
            batch.Append(1, default, writer.WrittenSpan);
        }

        files.Replace(path, [.. stored, .. batch.Build().Span]);
    }
}
