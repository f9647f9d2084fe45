using Ottla.TestSupport.Tools;
using static Ottla.Tiering.Tests.Buckets.TestStores;

namespace Ottla.Tiering.Tests.Buckets;

/// <summary>These tests only validate settings, and open no store. Spaces separate the settings of a case.</summary>
public sealed class AzureSettingsTests
{
    private const string Public = "https://acme.blob.core.windows.net/";

    [Theory]
    [InlineData("account.name=acme account.key=a2V5", $"{Public} AccountKey a2V5")]
    [InlineData("account.name=acme account.key=a2V5 sas.token=sig=s", $"{Public} AccountKey a2V5")]
    [InlineData("endpoint.url=http://h:1/acme sas.token=sig=s", "http://h:1/acme SasToken sig=s")]
    [InlineData("account.name=acme", $"{Public} WorkloadIdentity")]
    [InlineData("account.name=acme identity=Managed", $"{Public} ManagedIdentity")]
    [InlineData("connection.string=accountname=acme;AccountKey=aw==;", $"{Public} AccountKey aw==")]
    [InlineData(
        "connection.string=DefaultEndpointsProtocol=http;AccountName=acme;AccountKey=a2V5;EndpointSuffix=example",
        "http://acme.blob.example/ AccountKey a2V5"
    )]
    [InlineData(
        "connection.string=BlobEndpoint=https://b/;QueueEndpoint=https://q/;SharedAccessSignature=sp=r&sig=s",
        "https://b/ SasToken sp=r&sig=s"
    )]
    [InlineData("connection.string=UseDevelopmentStorage=true", "http://127.0.0.1:10000/devstoreaccount1 AccountKey")]
    [InlineData(
        "connection.string=UseDevelopmentStorage=true;DevelopmentStorageProxyUri=http://azurite",
        "http://azurite:10000/devstoreaccount1 AccountKey"
    )]
    public void The_configs_select_one_endpoint_and_one_credential(string configs, string expected)
    {
        var loaded = Load(Properties(configs));
        Assert.Empty(loaded.Errors);
        var azure = loaded.Settings!.Tiering!.Store.Azure!;
        Assert.StartsWith(expected, $"{azure.Endpoint} {azure.CredentialKind} {azure.Credential}");
    }

    [Theory]
    [InlineData("account.key=hunter00", "account.name is not set")]
    [InlineData("account.key=hunter00 endpoint.url=https://h", "account.name is not set")]
    [InlineData("account.name=acme account.key=hunter!", "Base64")]
    [InlineData("account.name=acme\\\nazure.account.key=hunter00", "letters and digits")]
    [InlineData("account.name=acme container.name=logs\\\nazure.account.key=hunter00", "lowercase")]
    [InlineData("account.name=acme sas.token=https://h/c?sp=r&sig=hunter", "only the query")]
    [InlineData("account.name=acme sas.token=sp=hunter", "with its signature")]
    [InlineData("account.name=acme sas.token.file=sp=r&sig=hunter", "must be a path")]
    [InlineData("account.name=acme sas.token.file=hunterA=", "must be a path")]
    [InlineData("account.name=acme account.key=hunter00 identity=managed", "account.key is also set")]
    [InlineData("account.name=acme identity=default", "workload or managed")]
    [InlineData("endpoint.url=http://h identity=managed", "only over https")]
    [InlineData("endpoint.url=https://h/?sig=hunter", "without a container or a query")]
    [InlineData($"endpoint.url={Public}segments", "without a container or a query")]
    [InlineData("connection.string=\"hunter\"", "NAME=VALUE")]
    [InlineData("connection.string=AccountName=acme", "NAME=VALUE")]
    [InlineData("connection.string=AccountName=acme;AccountKey=hunter!", "Base64")]
    [InlineData("connection.string=AccountName=a;AccountKey=hunter00 account.name=a", "connection.string is also set")]
    public void An_invalid_config_is_refused_without_showing_a_secret(string configs, string reason)
    {
        var loaded = Load(Properties(configs));
        Assert.Contains(reason, Assert.Single(loaded.Errors));
        Assert.DoesNotContain("hunter", string.Concat(loaded.Errors.Concat(loaded.Warnings)));
    }

    [Theory]
    [InlineData("az://logs", "ACCOUNT=acme", "There is no Azure credential")]
    [InlineData("az://logs", "KEY=hunter00", "AZURE_STORAGE_ACCOUNT is not set")]
    [InlineData("az://logs", "KEY=hunter00 SAS_TOKEN=sig=hunter", "AZURE_STORAGE_KEY is also set")]
    [InlineData("az://logs --azure-endpoint h", "SAS_TOKEN=sig=hunter", "--azure-endpoint is invalid")]
    [InlineData("az://logs --s3-endpoint http://h", "", "--s3-endpoint has no effect")]
    [InlineData("/store --azure-endpoint http://h", "", "--azure-endpoint has no effect")]
    [InlineData("az://acme.blob.core.windows.net/logs", "", "a container name has")]
    [InlineData("az://logs/daily?sig=hunter", "", "is not az://CONTAINER/PREFIX")]
    [InlineData($"{Public}logs?sig=hunter", "", "or az://CONTAINER/PREFIX")]
    public async Task An_invalid_backup_store_is_refused_without_showing_a_secret(
        string from,
        string variables,
        string reason
    )
    {
        var pairs = variables.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(pair => pair.Split('=', 2));
        var tools = new ToolRunner
        {
            Variables = pairs.ToDictionary(pair => "AZURE_STORAGE_" + pair[0], pair => pair[1]),
        };

        var run = await tools.Run("backup", ["--list", "--from", .. from.Split(' ')]);

        Assert.Equal(1, run.Status);
        Assert.Contains(reason, run.Error);
        Assert.DoesNotContain("hunter", run.Error + run.Out);
    }

    private static string[] Properties(string configs) =>
        ["azure.container.name=segments", .. configs.Split(' ').Select(config => "azure." + config)];
}
