namespace Ottla.Configuration.Settings;

/// <summary>Splits the connection string of an Azure storage account into the settings that it stands for.</summary>
/// <remarks>The SDK has a parser too, but configs are validated in programs that do not include the SDK.</remarks>
internal static class AzureConnectionString
{
    public const string PublicCloudSuffix = "core.windows.net";

    public const string Rule =
        "it must have NAME=VALUE pairs between semicolons, "
        + "with AccountName and AccountKey, or with BlobEndpoint and SharedAccessSignature";

    private const string EmulatorAccount = "devstoreaccount1";
    private const int EmulatorPort = 10_000;

    /// <summary>Microsoft publishes this key for its emulator.</summary>
    private const string EmulatorKey =
        "Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw==";

    /// <summary>Returns null if the text is malformed, or lacks the account or a credential.</summary>
    public static Dictionary<AzureSetting, string?>? Parse(string text)
    {
        var fields = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var pair in text.Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            var parts = pair.Split('=', 2, StringSplitOptions.TrimEntries);
            var isPair = parts.Length == 2 && parts[0].All(char.IsAsciiLetter) && parts[1].Length > 0;
            if (!isPair || !fields.TryAdd(parts[0], parts[1]))
                return null;
        }

        var namesAccount = fields.ContainsKey("BlobEndpoint") || fields.ContainsKey("AccountName");
        var usesEmulator = bool.TryParse(fields.GetValueOrDefault("UseDevelopmentStorage"), out var isOn) && isOn;
        if (usesEmulator && !namesAccount)
            return OfEmulator(fields.GetValueOrDefault("DevelopmentStorageProxyUri", "http://127.0.0.1"));

        var account = fields.GetValueOrDefault("AccountName");
        var endpoint = fields.GetValueOrDefault("BlobEndpoint");
        var key = fields.GetValueOrDefault("AccountKey");
        var token = fields.GetValueOrDefault("SharedAccessSignature");
        var needsAccount = key is not null || endpoint is null;
        if ((needsAccount && account is null) || (key is null) == (token is null))
            return null;

        var scheme = fields.GetValueOrDefault("DefaultEndpointsProtocol", "https");
        var suffix = fields.GetValueOrDefault("EndpointSuffix", PublicCloudSuffix);
        return new()
        {
            [AzureSetting.Endpoint] = endpoint ?? $"{scheme}://{account}.blob.{suffix}",
            [AzureSetting.AccountName] = account,
            [AzureSetting.AccountKey] = key,
            [AzureSetting.SasToken] = token,
        };
    }

    /// <summary>As in Azure's SDKs, only the scheme and the host of the URL count.</summary>
    private static Dictionary<AzureSetting, string?>? OfEmulator(string hostUrl)
    {
        if (!Uri.TryCreate(hostUrl, UriKind.Absolute, out var url))
            return null;
        return new()
        {
            [AzureSetting.Endpoint] = $"{url.Scheme}://{url.Host}:{EmulatorPort}/{EmulatorAccount}",
            [AzureSetting.AccountName] = EmulatorAccount,
            [AzureSetting.AccountKey] = EmulatorKey,
        };
    }
}
