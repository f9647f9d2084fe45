using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using OpenTelemetry.Exporter;
using Ottla.Runtime.Platform;
using Ottla.Security.Settings;

namespace Ottla.Otlp;

/// <summary>
/// The `OTEL_EXPORTER_OTLP_*` variables of the OpenTelemetry specification, as they apply to metrics.
/// </summary>
/// <remarks>
/// `OTEL_EXPORTER_OTLP_METRICS_X` overrides `OTEL_EXPORTER_OTLP_X`, and an empty value counts as unset. Ottla reads
/// them itself, because the library's metrics exporter reads only the general variables, and ignores the certificates
/// when it is given an HTTP client.
/// </remarks>
internal sealed class OtlpSettings(IReadOnlyDictionary<string, string> variables)
{
    private const string GeneralPrefix = "OTEL_EXPORTER_OTLP_";
    private const string MetricsPrefix = GeneralPrefix + "METRICS_";
    private const string MetricsPath = "/v1/metrics";
    private const int HttpPort = 4318;

    /// <summary>Whether `OTEL_METRICS_EXPORTER` lists `otlp`, or is unset while an endpoint is set.</summary>
    public bool IsEnabled
    {
        get
        {
            if (EqualsIgnoreCase(Variable("OTEL_SDK_DISABLED"), "true"))
                return false;
            if (Variable("OTEL_METRICS_EXPORTER") is not { } exporters)
                return ExporterSetting("ENDPOINT") is not null;
            return exporters
                .Split(',', StringSplitOptions.TrimEntries)
                .Any(static exporter => EqualsIgnoreCase(exporter, "otlp"));
        }
    }

    /// <exception cref="FormatException">The endpoint or the protocol is invalid.</exception>
    public void ApplyTo(OtlpExporterOptions options)
    {
        var endpoint = ParseEndpoint();
        var isHttp = IsHttp(endpoint);
        options.Protocol = isHttp ? OtlpExportProtocol.HttpProtobuf : OtlpExportProtocol.Grpc;

        // With HTTP, the general endpoint is a base URL, whereas the metrics endpoint is used as it is.
        var isBaseUrl = isHttp && Variable(MetricsPrefix + "ENDPOINT") is null;
        if (endpoint is not null)
            options.Endpoint = isBaseUrl ? WithMetricsPath(endpoint) : endpoint;
        options.Headers = ExporterSetting("HEADERS");
        options.Compression = EqualsIgnoreCase(ExporterSetting("COMPRESSION"), "gzip")
            ? OtlpExportCompression.GZip
            : OtlpExportCompression.None;

        // A timeout of 0 means no limit.
        var timeoutText = ExporterSetting("TIMEOUT");
        if (int.TryParse(timeoutText, NumberStyles.None, CultureInfo.InvariantCulture, out var timeoutMs))
            options.TimeoutMilliseconds = timeoutMs == 0 ? int.MaxValue : timeoutMs;
    }

    /// <summary>
    /// A handler that trusts `_CERTIFICATE` and presents `_CLIENT_CERTIFICATE`. Throws if a file cannot be read.
    /// </summary>
    public HttpMessageHandler NewHandler(RevokedCertificates? revoked)
    {
        var hasCertificate = (ExporterSetting("CERTIFICATE") ?? ExporterSetting("CLIENT_CERTIFICATE")) is not null;
        if ((hasCertificate || ParseEndpoint()?.Scheme == "https") && OpenSsl.IsMissing)
            throw new IOException(OpenSsl.Advice);

        var handler = revoked?.NewHttpHandler() ?? new SocketsHttpHandler();
        if (ExporterSetting("CERTIFICATE") is { } trustedCertificatesFile)
        {
            var policy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
            };
            policy.CustomTrustStore.AddRange(ReadCertificates(trustedCertificatesFile));
            handler.SslOptions.CertificateChainPolicy = policy;
        }

        if (ExporterSetting("CLIENT_CERTIFICATE") is { } clientCertificateFile)
        {
            using var withKey = X509Certificate2.CreateFromPemFile(
                clientCertificateFile,
                ExporterSetting("CLIENT_KEY")
            );
            // Windows cannot use a key that was loaded from PEM for TLS.
            var certificate = X509CertificateLoader.LoadPkcs12(withKey.Export(X509ContentType.Pkcs12), null);
            handler.SslOptions.ClientCertificateContext = System.Net.Security.SslStreamCertificateContext.Create(
                certificate,
                ReadCertificates(clientCertificateFile),
                offline: true
            );
        }

        return handler;
    }

    private static X509Certificate2Collection ReadCertificates(string path)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPemFile(path);
        return certificates.Count > 0
            ? certificates
            : throw new FormatException($"{path} contains no certificate in PEM format");
    }

    private static Uri WithMetricsPath(Uri endpoint) =>
        endpoint.AbsolutePath.EndsWith(MetricsPath, StringComparison.Ordinal)
            ? endpoint
            : new UriBuilder(endpoint) { Path = endpoint.AbsolutePath.TrimEnd('/') + MetricsPath }.Uri;

    private static bool EqualsIgnoreCase(string? value, string word) =>
        word.Equals(value, StringComparison.OrdinalIgnoreCase);

    private Uri? ParseEndpoint()
    {
        if (ExporterSetting("ENDPOINT") is not { } text)
            return null;
        var defaultScheme = EqualsIgnoreCase(ExporterSetting("INSECURE"), "true") ? "http" : "https";
        var url = text.Contains("://", StringComparison.Ordinal) ? text : $"{defaultScheme}://{text}";
        if (!Uri.TryCreate(url, UriKind.Absolute, out var endpoint) || endpoint.Scheme is not ("http" or "https"))
            throw new FormatException($"the endpoint {text} is not an http or https URL");

        return endpoint;
    }

    /// <summary>
    /// The default is gRPC, as in OpenTelemetry .NET, unless the endpoint has the port or the path of OTLP/HTTP.
    /// </summary>
    private bool IsHttp(Uri? endpoint) =>
        ExporterSetting("PROTOCOL")?.ToLowerInvariant() switch
        {
            null => endpoint is not null
                && (endpoint.Port == HttpPort || endpoint.AbsolutePath.EndsWith(MetricsPath, StringComparison.Ordinal)),
            "http/protobuf" => true,
            "grpc" => false,
            var other => throw new FormatException(
                $"the protocol {other} is not supported, only grpc and http/protobuf"
            ),
        };

    private string? ExporterSetting(string name) => Variable(MetricsPrefix + name) ?? Variable(GeneralPrefix + name);

    private string? Variable(string name) =>
        variables.GetValueOrDefault(name)?.Trim() is { Length: > 0 } value ? value : null;
}
