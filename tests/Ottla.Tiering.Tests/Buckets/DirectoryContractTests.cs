using System.Runtime.ExceptionServices;
using Ottla.Runtime.Files;
using Ottla.Runtime.Platform;
using Ottla.Tiering.Stores;

namespace Ottla.Tiering.Tests.Buckets;

public sealed class DirectoryContractTests : StoreContract
{
    private readonly MemoryFileSystem _files = new();

    public DirectoryContractTests() => _files.CreateDirectory("/segments");

    protected override IObjectStore Open(string name = "segments") =>
        new DirectoryStore(_files, "/" + name, PoolScheduler.Shared, ExceptionDispatchInfo.Throw);
}
