using Ottla.Tiering.Stores;
using static Ottla.Tiering.Tests.Buckets.TestStores;

namespace Ottla.Tiering.Tests.Buckets;

/// <summary>What a store must also do if it is reached over a network.</summary>
public abstract class BucketContract : StoreContract
{
    [Fact]
    public async Task An_upload_that_changes_after_its_checksum_was_computed_is_refused()
    {
        using var store = Open();
        var bytes = new byte[300_000];
        var content = new ObjectContent(bytes) { Progressed = _ => bytes[0] = 1 };

        Assert.Matches("(?i)MD5|Digest", await FailureOf(store.Put(Key, content, default)));
        Assert.Empty(await store.ListAll(Folder, default));
    }
}
