using Amazon.Runtime;
using Amazon.S3;
using static Ottla.Tiering.Tests.Buckets.TestStores;

namespace Ottla.Tiering.Tests.Buckets;

/// <summary>The expected values are the well-known checksums of "123456789".</summary>
public sealed class S3RequestTests
{
    [Fact]
    public async Task An_upload_has_a_plain_body_and_only_an_MD5_checksum()
    {
        await using var server = await ScriptedServer.Start(_ => new(200));
        using var store = OpenS3(server.Url, "segments");

        await store.PutText("key", "123456789");

        AssertOnlyChecksum(server, "Content-MD5", "JfnnlDI7RTiF9RgfG2JNCw==");
    }

    [Fact]
    public async Task An_upload_to_a_directory_bucket_has_a_CRC32C_instead()
    {
        await using var server = await ScriptedServer.Start(_ => new(200));
        using var store = OpenS3(server.Url, "segments--use1-az4--x-s3");

        // The store's own client would open a session, which the SDK can do only with Amazon's host names.
        var config = new AmazonS3Config
        {
            ServiceURL = server.Url,
            AuthenticationRegion = "us-east-1",
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            DisableS3ExpressSessionAuth = true,
        };
        using var client = new AmazonS3Client(new BasicAWSCredentials("id", "secret"), config);
        await client.PutObjectAsync(store.BuildPutRequest(client, "key", new("123456789"u8.ToArray())));

        AssertOnlyChecksum(server, "x-amz-checksum-crc32c", "4waSgw==");
    }

    private static void AssertOnlyChecksum(ScriptedServer server, string header, string checksum)
    {
        var put = Assert.Single(server.Requests);
        Assert.Equal(("123456789", checksum), (put.Body, put.Headers.GetValueOrDefault(header)));
        Assert.Single(put.Headers.Keys, name => name == "Content-MD5" || name.StartsWith("x-amz-checksum"));
    }
}
