using System.Net;

namespace Ottla.Configuration.Settings;

/// <summary>The configs of the back end for Azure Blob Storage.</summary>
internal sealed partial class RemoteStoreLoader
{
    private AzureSettings? LoadAzure()
    {
        var containerName = _storePrefix + ContainerConfig;
        var container = ReadRequiredText(containerName, "it is the container for remote segments");
        if (container.Length > 0 && !AzureSettings.IsContainerName(container))
            diagnostics.AddError(containerName, AzureSettings.ContainerNameRule);

        var reader = new AzureSettingsReader(ReadAzureSetting, NameOf, RejectAzureSetting);
        if (!reader.HasCredential)
            diagnostics.Warn(
                "Tiered storage has no Azure credential, so it uses the workload identity. Unlike Aiven's plugin, "
                    + $"Ottla tries no other source. Set {NameOf(AzureSetting.Identity)} to workload or managed, "
                    + "or set an account key or a SAS token."
            );

        return reader.Read(container, ReadSocksProxy());
    }

    private string NameOf(AzureSetting setting) => $"{_storePrefix}storage.azure.{setting.Config}";

    private string? ReadAzureSetting(AzureSetting setting)
    {
        // The plugin accepts both, and uses the key. A token that is not read is reported as having no effect.
        if (setting == AzureSetting.SasToken && ReadText(NameOf(AzureSetting.AccountKey)) is not null)
            return null;

        return ReadText(NameOf(setting));
    }

    /// <summary>No value is shown, because an invalid one is often a secret in the wrong config.</summary>
    private void RejectAzureSetting(AzureSetting setting, string reason)
    {
        if (ReadAzureSetting(setting) is null)
            diagnostics.AddError(NameOf(setting), reason);
        else
            diagnostics.AddRedactedError(NameOf(setting), reason);
    }

    private WebProxy? ReadSocksProxy()
    {
        var prefix = _storePrefix + "storage.proxy.";
        if (ReadText(prefix + "host") is not { } host)
            return null;

        ReadRequiredText(prefix + "port", "it is the port of the SOCKS5 proxy");
        var port = ReadNumber(prefix + "port", min: 1, max: ushort.MaxValue);
        var user = ReadText(prefix + "username");
        var login = user is null ? null : new NetworkCredential(user, ReadText(prefix + "password"));
        if (Uri.CheckHostName(host) == UriHostNameType.Unknown)
        {
            diagnostics.AddError(prefix + "host", "it must be a host name or an IP address");
            return null;
        }

        return port is null ? null : new(new UriBuilder("socks5", host, (int)port).Uri) { Credentials = login };
    }
}
