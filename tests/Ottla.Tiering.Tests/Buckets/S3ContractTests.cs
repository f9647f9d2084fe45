using Ottla.TestSupport.Processes;
using Ottla.Tiering.Stores;
using static Ottla.Tiering.Tests.Buckets.TestStores;

namespace Ottla.Tiering.Tests.Buckets;

[Long]
public sealed class S3ContractTests(S3Server s3) : BucketContract, IClassFixture<S3Server>, IAsyncLifetime
{
    /// <summary>SeaweedFS accepts requests before it has a volume to write to.</summary>
    public async ValueTask InitializeAsync()
    {
        using var store = Open();
        await TestWait.Until(
            () => Record.ExceptionAsync(() => store.PutText("ready", "x")).AsTask(),
            failure => failure is null
        );
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    protected override IObjectStore Open(string name = S3Server.Bucket) => OpenS3(s3.Endpoint, name);
}
