using Ottla.Tiering.Stores;
using static Ottla.Tiering.Tests.Buckets.TestStores;

namespace Ottla.Tiering.Tests.Buckets;

/// <summary>What every <see cref="IObjectStore"/> must do. Each test has its own folder in the store.</summary>
public abstract class StoreContract
{
    protected string Folder { get; } = $"{Guid.NewGuid():N}/";

    protected string Key => Folder + "object";

    [Theory]
    [InlineData("0123456789", 0, 10, "0123456789")]
    [InlineData("0123456789", 3, 4, "3456")]
    [InlineData("0123456789", 7, 100, "789")]
    [InlineData("0123456789", 10, 1, "")]
    [InlineData("0123456789", 50, 1, "")]
    [InlineData("", 0, 1, "")]
    public async Task A_read_returns_the_part_of_its_range_that_exists(
        string text,
        int position,
        int bytes,
        string part
    )
    {
        using var store = Open();
        await store.PutText(Key, text);
        Assert.Equal(part, await store.ReadText(Key, position, bytes));
    }

    [Fact]
    public async Task A_large_object_is_read_back_and_can_be_replaced_by_a_shorter_one()
    {
        using var store = Open();
        var written = new byte[(9 << 20) + 1];
        new Random(1).NextBytes(written);
        await store.Put(Key, new(written), default);
        var read = new byte[written.Length];
        Assert.Equal(written.Length, await store.Read(Key, 0, read, default));
        Assert.True(written.AsSpan().SequenceEqual(read));

        await store.PutText(Key, "short");
        Assert.Equal("short", await store.ReadText(Key));
    }

    [Fact]
    public async Task A_deleted_object_is_gone_and_can_be_deleted_again()
    {
        using var store = Open();
        await store.PutText(Key, "text");
        await store.Delete(Key, default);
        await store.Delete(Key, default);
        Assert.Contains("object", await FailureOf(store.ReadText(Key)));
        Assert.Empty(await store.ListAll(Folder, default));
    }

    [Fact]
    public async Task A_listing_has_the_exact_keys_and_sizes_below_its_prefix()
    {
        using var store = Open();
        StoredObject[] objects = [new(Folder + "a/0/x y+%41#&=é.log", 3), new(Folder + "a/1/empty", 0)];
        foreach (var stored in objects)
            await store.PutText(stored.Key, new('x', (int)stored.Bytes));
        await store.PutText(Folder + "ab/other", "x");

        Assert.Equal(objects[..1], await store.List(Folder + "a/0/", default));
        Assert.Equal(objects, (await store.ListAll(Folder + "a/", default)).OrderBy(stored => stored.Key));
        Assert.Empty(await store.List(Folder + "none/", default));
    }

    [Fact]
    public async Task An_interrupted_upload_neither_creates_nor_changes_an_object()
    {
        using var store = Open();
        var bytes = new byte[4 << 20];
        var readsPerUpload = 0;
        await store.Put(Key, new(bytes) { Progressed = isAtEnd => readsPerUpload += isAtEnd ? 0 : 1 }, default);
        await store.PutText(Key, "old");

        await InterruptNearTheEnd(Key);
        await InterruptNearTheEnd(Folder + "new");

        Assert.Equal("old", await store.ReadText(Key));
        await FailureOf(store.ReadText(Folder + "new"));

        async Task InterruptNearTheEnd(string key)
        {
            // A directory store refuses a key while a cancelled request for it is still running.
            using var uploader = Open();
            using var interrupt = new CancellationTokenSource();
            var (token, reads) = (interrupt.Token, 0);
            var content = new ObjectContent(bytes);
            content.Progressed = isAtEnd =>
            {
                if (!isAtEnd && ++reads == readsPerUpload)
                    interrupt.Cancel();
                token.ThrowIfCancellationRequested();
            };
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => uploader.Put(key, content, token));
        }
    }

    [Fact]
    public async Task A_missing_store_is_not_mistaken_for_an_empty_one()
    {
        using var store = Open();
        await store.Check(Folder, default);
        Assert.Empty(await store.ListAll(Folder, default));

        using var missing = Open("missing");
        Assert.Contains("missing", await FailureOf(missing.Check(Folder, default)));
        Assert.Contains("missing", await FailureOf(missing.ListAll(Folder, default)));
        Assert.Contains("missing", await FailureOf(missing.Delete(Key, default)));
    }

    /// <summary>Opens a directory, bucket or container. Only the default one exists.</summary>
    protected abstract IObjectStore Open(string name = "segments");
}
