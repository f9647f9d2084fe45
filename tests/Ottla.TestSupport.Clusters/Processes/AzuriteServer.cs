using System.Security.Cryptography.X509Certificates;
using Azure.Core.Pipeline;
using Azure.Storage;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;

namespace Ottla.TestSupport.Processes;

/// <summary>
/// Microsoft's emulator of Azure Blob Storage on loopback, with one account and one container. Needs `azurite-blob` on
/// the PATH.
/// </summary>
public sealed class AzuriteServer : IBucketServer, IAsyncLifetime
{
    public const string Account = "ottlatest";
    public const string Container = "segments";
    public const string Key = "dGhlIGtleSBvZiBhIHRlc3Q=";
    public const string WrongKey = "YW5vdGhlciBrZXk=";

    private const string Program = "azurite-blob";

    private readonly string _directory = Directory.CreateTempSubdirectory("azurite-").FullName;
    private readonly int _port = ReservedPort.Next();
    private ChildProcess? _server;

    /// <summary>With this ECDSA certificate, the server uses TLS and also accepts access tokens.</summary>
    public X509Certificate2? Certificate { get; init; }

    public string Endpoint
    {
        get
        {
            SkipUnlessInstalled();
            return $"{(Certificate is null ? "http" : "https")}://127.0.0.1:{_port}/{Account}";
        }
    }

    public (string Name, string Value)[] ToolVariables =>
        [("AZURE_STORAGE_ACCOUNT", Account), ("AZURE_STORAGE_KEY", Key)];

    internal BlobContainerClient Client => field ??= CreateClient();

    public static void SkipUnlessInstalled() =>
        Assert.SkipUnless(ChildProcess.IsOnPath(Program), $"Azurite ({Program}) is not on the PATH");

    public string[] StoreArguments(string prefix) => [$"az://{Container}/{prefix}", "--azure-endpoint", Endpoint];

    public async ValueTask InitializeAsync()
    {
        if (!ChildProcess.IsOnPath(Program))
            return;
        await Start();
        await Client.CreateAsync();
    }

    public async Task<List<string>> Keys(string prefix) =>
        await Client
            .GetBlobsAsync(BlobTraits.None, BlobStates.None, prefix, default)
            .Select(blob => blob.Name)
            .ToListAsync();

    /// <summary>Stops the server, runs an action, and starts the server again with the same blobs.</summary>
    public async Task DuringOutage(Func<Task> action)
    {
        // Azurite saves its list of blobs at a graceful stop.
        ChildProcess.Signal(_server!.Process.Id);
        await TestWait.Until(() => _server.Output.Contains("successfully closed"));
        await _server.DisposeAsync();
        _server = null;
        await action();
        await Start();
    }

    public async ValueTask DisposeAsync()
    {
        if (_server is not null)
            await _server.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    private async Task Start()
    {
        List<string> command = [Program, "--disableTelemetry", "--silent", "--disableProductStyleUrl"];
        command.AddRange("--blobHost", "127.0.0.1", "--blobPort", $"{_port}", "--location", _directory);
        if (Certificate is not null)
        {
            var pem = Path.Combine(_directory, "server.pem");
            using var key = Certificate.GetECDsaPrivateKey()!;
            await File.WriteAllLinesAsync(pem, [Certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()]);
            command.AddRange("--oauth", "basic", "--cert", pem, "--key", pem);
        }

        _server = new(command, ("AZURITE_ACCOUNTS", $"{Account}:{Key}"));
        await _server.WaitForOutput("successfully listens");
    }

    private BlobContainerClient CreateClient()
    {
        var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.RemoteCertificateValidationCallback = (_, presented, _, _) => Certificate!.Equals(presented);
        var options = new BlobClientOptions(BlobClientOptions.ServiceVersion.V2023_11_03)
        {
            Transport = new HttpClientTransport(handler),
        };
        return new(new Uri($"{Endpoint}/{Container}"), new StorageSharedKeyCredential(Account, Key), options);
    }
}
