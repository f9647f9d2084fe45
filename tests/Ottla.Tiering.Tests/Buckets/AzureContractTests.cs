using System.Text;
using Azure.Storage.Blobs.Models;
using Azure.Storage.Sas;
using Ottla.TestSupport.Processes;
using Ottla.Tiering.Stores;
using static Ottla.Tiering.Tests.Buckets.TestStores;

namespace Ottla.Tiering.Tests.Buckets;

/// <summary>The contract on Azurite, and the features of Azure that it emulates.</summary>
[Long]
public sealed class AzureContractTests(AzuriteServer azurite) : BucketContract, IClassFixture<AzuriteServer>
{
    [Fact]
    public async Task An_expired_SAS_token_is_named_and_its_file_can_be_replaced_while_the_store_is_open()
    {
        var host = NewHost();
        using var store = OpenAzure(azurite.Endpoint, "sas.token.file=/sas", host: host);
        Assert.Contains("/sas", await FailureOf(store.Check(Folder, default)));
        host.Security.Files.Replace("/sas", []);
        Assert.Contains("/sas is invalid", await FailureOf(store.Check(Folder, default)));

        host.Security.Files.Replace("/sas", Encoding.UTF8.GetBytes(Sas(BlobContainerSasPermissions.All, year: 2020)));
        Assert.Contains("SAS token expired at 2020-01-01 00:00:00Z", await FailureOf(store.PutText(Key, "text")));

        host.Security.Files.Replace(
            "/sas",
            Encoding.UTF8.GetBytes($"\uFEFF{Sas(BlobContainerSasPermissions.All)}\r\n")
        );
        await store.PutText(Key, "text");
        Assert.Equal([new(Key, 4)], await store.List(Folder, default));
    }

    [Fact]
    public async Task A_SAS_token_for_reading_is_denied_everything_else()
    {
        using var owner = Open();
        await owner.PutText(Key, "text");
        using var reader = OpenAzure(azurite.Endpoint, $"sas.token={Sas(BlobContainerSasPermissions.Read)}");

        await reader.Check(Folder, default);
        foreach (
            var request in (Task[])[reader.PutText(Key, "x"), reader.Delete(Key, default), reader.List(Folder, default)]
        )
            Assert.Contains("SAS token was denied: AuthorizationPermissionMismatch", await FailureOf(request));
        Assert.Equal("text", await reader.ReadText(Key));
    }

    [Fact]
    public async Task A_wrong_account_key_is_named()
    {
        using var store = OpenAzure(azurite.Endpoint, $"account.key={AzuriteServer.WrongKey}");
        Assert.Contains("access with the account key was denied", await FailureOf(store.Check(Folder, default)));
    }

    [Fact]
    public async Task An_endpoint_can_have_both_a_host_name_and_a_path()
    {
        using var store = OpenAzure(azurite.Endpoint.Replace("127.0.0.1", "localhost") + "/");
        await store.PutText(Key, "text");
        Assert.Equal([Key], await azurite.Keys(Folder));
        Assert.Single(await store.List(Folder, default));
    }

    [Fact]
    public async Task A_blob_that_was_uploaded_in_blocks_as_by_Aivens_plugin_is_read_across_them()
    {
        var inBlocks = new BlobUploadOptions
        {
            TransferOptions = new() { InitialTransferSize = 4, MaximumTransferSize = 4 },
        };
        await azurite.Client.GetBlobClient(Key).UploadAsync(new BinaryData("0123456789"), inBlocks);
        using var store = Open();
        Assert.Equal("2345678", await store.ReadText(Key, position: 2, bytes: 7));
    }

    [Fact]
    public async Task An_archived_blob_must_be_rehydrated_to_be_read_but_not_to_be_deleted()
    {
        using var store = Open();
        await store.PutText(Key, "text");
        await azurite.Client.GetBlobClient(Key).SetAccessTierAsync(AccessTier.Archive);

        Assert.Contains("Rehydrate", await FailureOf(store.ReadText(Key)));
        await store.Delete(Key, default);
        Assert.Empty(await azurite.Keys(Folder));
    }

    [Fact]
    public async Task Snapshots_are_neither_listed_nor_deleted()
    {
        using var store = Open();
        await store.PutText(Key, "text");
        await azurite.Client.GetBlobClient(Key).CreateSnapshotAsync();

        Assert.Contains("SnapshotsPresent", await FailureOf(store.Delete(Key, default)));
        Assert.Single(await store.List(Folder, default));
    }

    protected override IObjectStore Open(string name = AzuriteServer.Container) =>
        OpenAzure(azurite.Endpoint, container: name);

    private string Sas(BlobContainerSasPermissions rights, int year = 2100) =>
        azurite.Client.GenerateSasUri(rights, new(year, 1, 1, 0, 0, 0, TimeSpan.Zero)).Query;
}
