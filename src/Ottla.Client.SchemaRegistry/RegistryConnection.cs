using System.Net.Http.Headers;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Ottla.Client.SchemaRegistry;

/// <summary>
/// Sends requests to the URL that last worked, and retries at the others. All requests are idempotent. Thread-safe.
/// </summary>
internal sealed class RegistryConnection : IDisposable
{
    private const string ContentType = "application/vnd.schemaregistry.v1+json";
    private const int ResponseBytesMax = 32 << 20;
    private const int BackoffStepMs = 100;
    private const int BackoffMaxMs = 2_000;

    private readonly Uri[] _urls;
    private readonly HttpClient _http;
    private readonly TimeSpan _retryTimeout;
    private volatile int _preferredUrlIndex;

    public RegistryConnection(SchemaRegistryOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentException.ThrowIfNullOrWhiteSpace(options.Url);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.RetryTimeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.RequestTimeout, TimeSpan.Zero);
        _urls = Array.ConvertAll(options.Url.Split(',', StringSplitOptions.TrimEntries), ParseUrl);
        if ((options.Username is null) != (options.Password is null))
            throw new ArgumentException("Set both Username and Password.");
        var ignoresCaCertificate = options.HttpHandler is not null || _urls.Any(url => url.Scheme != "https");
        if (options.CaCertificatePem is not null && ignoresCaCertificate)
            throw new ArgumentException(
                "CaCertificatePem has no effect with an HttpHandler or with a URL that does not use https."
            );
        _retryTimeout = options.RetryTimeout;
        _http = new HttpClient(
            options.HttpHandler ?? CreateHandler(options.CaCertificatePem),
            disposeHandler: options.HttpHandler is null
        )
        {
            Timeout = options.RequestTimeout,
            MaxResponseContentBufferSize = ResponseBytesMax,
        };
        _http.DefaultRequestHeaders.Accept.ParseAdd(ContentType);
        if (options.Username is null)
            return;
        var credentials = Encoding.UTF8.GetBytes($"{options.Username}:{options.Password}");
        _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue(
            "Basic",
            Convert.ToBase64String(credentials)
        );
    }

    /// <summary>
    /// Sends a POST request with the body, or a GET request if the body is null, and parses the response.
    /// </summary>
    public async Task<T> Send<T>(
        string path,
        JsonNode? body,
        Func<JsonElement, T> parseResponse,
        CancellationToken cancellationToken
    )
    {
        var firstUrlIndex = _preferredUrlIndex;
        var started = TimeProvider.System.GetTimestamp();
        for (var failures = 0; ; failures++)
        {
            var index = (firstUrlIndex + failures) % _urls.Length;
            try
            {
                var result = await SendOnce(new Uri(_urls[index], path), body, parseResponse, cancellationToken)
                    .ConfigureAwait(false);
                _preferredUrlIndex = index;
                return result;
            }
            catch (SchemaRegistryException failed) when (failed.IsRetriable)
            {
                // Every URL is tried once. Further rounds continue until the timeout, except after a TLS failure, which
                // a retry does not fix.
                var completedRounds = (failures + 1) / _urls.Length;
                var isTlsFailure = failed.InnerException?.InnerException is AuthenticationException;
                var hasTimedOut = TimeProvider.System.GetElapsedTime(started) >= _retryTimeout;
                if (completedRounds > 0 && (isTlsFailure || hasTimedOut))
                    throw;
                var backoff = TimeSpan.FromMilliseconds(Math.Min(BackoffMaxMs, completedRounds * BackoffStepMs));
                await Task.Delay(backoff, TimeProvider.System, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    public void Dispose() => _http.Dispose();

    private static Uri ParseUrl(string text)
    {
        // Without a trailing slash, a relative path would replace the URL's last segment.
        var baseUrl = text.TrimEnd('/') + "/";
        if (Uri.TryCreate(baseUrl, UriKind.Absolute, out var url) && url is { Scheme: "http" or "https", UserInfo: "" })
            return url;

        throw new ArgumentException(
            "Each registry URL must start with http:// or https://. For a login, set Username and Password."
        );
    }

    private static SocketsHttpHandler CreateHandler(string? caCertificatesPem)
    {
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false };
        if (caCertificatesPem is null)
            return handler;
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.ImportFromPem(caCertificatesPem);
        if (policy.CustomTrustStore.Count == 0)
            throw new ArgumentException("CaCertificatePem has no certificate. Pass text, not a path.");
        handler.SslOptions.CertificateChainPolicy = policy;
        return handler;
    }

    private async Task<T> SendOnce<T>(
        Uri url,
        JsonNode? body,
        Func<JsonElement, T> parseResponse,
        CancellationToken cancellationToken
    )
    {
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, url);
        if (body is not null)
            request.Content = new StringContent(body.ToJsonString(), new MediaTypeHeaderValue(ContentType));
        // It stays 0 until a response has been read.
        var status = 0;
        try
        {
            using var response = await _http.SendAsync(request, cancellationToken).ConfigureAwait(false);
            var bytes = await response.Content.ReadAsByteArrayAsync(cancellationToken).ConfigureAwait(false);
            status = (int)response.StatusCode;
            var json = JsonElement.Parse(bytes);
            if (response.IsSuccessStatusCode)
                return parseResponse(json);
            throw new SchemaRegistryException(
                $"The schema registry rejected {request.Method} {url}: {json.GetProperty("message")}"
            )
            {
                StatusCode = status,
                ErrorCode = json.GetProperty("error_code").GetInt32(),
            };
        }
        catch (Exception failed) when (failed is HttpRequestException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var reason =
                failed is HttpRequestException
                    ? failed.GetBaseException().Message
                    : $"no response within {_http.Timeout}";
            throw new SchemaRegistryException($"Cannot reach the schema registry at {url}: {reason}", failed);
        }
        // A response arrived, but it is not the expected JSON. It may be a proxy's error page, for example.
        catch (Exception invalid) when (status != 0 && invalid is not SchemaRegistryException)
        {
            var message =
                $"The response from {url} (status {status}) is not that of a schema registry. Check the URL and the credentials.";
            throw new SchemaRegistryException(message, invalid) { StatusCode = status };
        }
    }
}
