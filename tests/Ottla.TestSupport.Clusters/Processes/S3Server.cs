using System.Net;
using Amazon.Runtime;
using Amazon.S3;

namespace Ottla.TestSupport.Processes;

/// <summary>SeaweedFS on loopback, with one bucket and one user. Needs `weed` on the PATH.</summary>
public sealed class S3Server : IBucketServer, IAsyncLifetime
{
    public const string Bucket = "segments";
    public const string AccessKey = "test-key";
    public const string Secret = "test-secret";

    private string? _directory;
    private ChildProcess? _server;
    private AmazonS3Client? _client;

    public string Endpoint
    {
        get
        {
            Assert.SkipWhen(_server is null, "SeaweedFS (weed) is not on the PATH");
            return field;
        }
        private set;
    } = "";

    public (string Name, string Value)[] ToolVariables =>
        [("AWS_ACCESS_KEY_ID", AccessKey), ("AWS_SECRET_ACCESS_KEY", Secret), ("AWS_REGION", "us-east-1")];

    public string[] StoreArguments(string prefix) => [$"s3://{Bucket}/{prefix}", "--s3-endpoint", Endpoint];

    public async ValueTask InitializeAsync()
    {
        if (!ChildProcess.IsOnPath("weed"))
            return;
        _directory = Directory.CreateTempSubdirectory("s3-").FullName;
        var users = Path.Combine(_directory, "users.json");
        await File.WriteAllTextAsync(
            users,
            $$"""
            {"identities": [{"name": "test", "credentials": [{"accessKey": "{{AccessKey}}", "secretKey": "{{Secret}}"}], "actions": ["Admin"]}]}
            """
        );
        var port = ReservedPort.Next();
        string[] others =
        [
            "master.port",
            "master.port.grpc",
            "volume.port",
            "volume.port.grpc",
            "filer.port",
            "filer.port.grpc",
            "s3.port.grpc",
        ];
        _server = new([
            "weed",
            "server",
            $"-dir={_directory}",
            "-ip=127.0.0.1",
            "-ip.bind=127.0.0.1",
            "-master.peers=none",
            "-master.telemetry=false",
            "-master.volumeSizeLimitMB=64",
            "-volume.max=50",
            "-s3",
            $"-s3.port={port}",
            $"-s3.config={users}",
            "-s3.port.iceberg=0",
            $"-s3.localSocket={_directory}/s3.sock",
            $"-filer.localSocket={_directory}/filer.sock",
            .. others.Select(name => $"-{name}={ReservedPort.Next()}"),
        ]);
        Endpoint = $"http://127.0.0.1:{port}";
        _client = new(
            new BasicAWSCredentials(AccessKey, Secret),
            new AmazonS3Config
            {
                ServiceURL = Endpoint,
                ForcePathStyle = true,
                MaxErrorRetry = 0,
            }
        );
        await _server.WaitForOutput("Start Seaweed S3 API Server");
        await TestWait.Until(
            () => Record.ExceptionAsync(() => _client.PutBucketAsync(Bucket)).AsTask(),
            failure => failure is null or AmazonS3Exception { StatusCode: HttpStatusCode.Conflict }
        );
    }

    public async Task<List<string>> Keys(string prefix) =>
        [
            .. (
                (await _client!.ListObjectsV2Async(new() { BucketName = Bucket, Prefix = prefix })).S3Objects ?? []
            ).Select(found => found.Key),
        ];

    public async ValueTask DisposeAsync()
    {
        _client?.Dispose();
        if (_server is not null)
            await _server.DisposeAsync();
        if (_directory is not null)
            Directory.Delete(_directory, recursive: true);
    }
}
