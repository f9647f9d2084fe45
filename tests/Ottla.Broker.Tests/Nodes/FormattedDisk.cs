using Ottla.Metadata.Formatting;
using Ottla.Runtime.Files;

namespace Ottla.Broker.Tests.Nodes;

internal static class FormattedDisk
{
    /// <summary>Returns the disk of a test node whose cluster has the feature levels of that Kafka release.</summary>
    public static MemoryFileSystem Of(string release)
    {
        var files = new MemoryFileSystem();
        var request = new FormatRequest
        {
            ClusterId = "MkU3OEVBNTcwNTJENDM2Qk",
            NodeId = new(1),
            LogDirs = ["/data"],
            MetadataLogDir = "/data",
            HasStaticVoters = true,
            ReleaseVersion = release,
        };
        Assert.Null(StorageFormatter.Format(files, TimeProvider.System, new Random(1), request).Error);
        return files;
    }
}
