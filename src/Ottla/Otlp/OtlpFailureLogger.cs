using Microsoft.Extensions.Logging;

namespace Ottla.Otlp;

/// <summary>Logs when OTLP pushes start to fail and when they recover, because the library reports neither.</summary>
internal sealed partial class OtlpFailureLogger(HttpMessageHandler inner, ILogger log) : DelegatingHandler(inner)
{
    private bool _isFailing;

    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        try
        {
            return CheckResponse(request, base.Send(request, cancellationToken));
        }
        catch (Exception fault) when (DescribeFailure(fault) is { } why)
        {
            RecordFailure(request, why);
            throw;
        }
    }

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return CheckResponse(request, await base.SendAsync(request, cancellationToken));
        }
        catch (Exception fault) when (DescribeFailure(fault) is { } why)
        {
            RecordFailure(request, why);
            throw;
        }
    }

    private static string? DescribeFailure(Exception fault) =>
        fault switch
        {
            HttpRequestException => fault.GetBaseException().Message,
            OperationCanceledException => "no response within OTEL_EXPORTER_OTLP_TIMEOUT",
            _ => null,
        };

    private HttpResponseMessage CheckResponse(HttpRequestMessage request, HttpResponseMessage response)
    {
        if (!response.IsSuccessStatusCode)
        {
            RecordFailure(request, $"it returned {(int)response.StatusCode} {response.ReasonPhrase}");
            return response;
        }

        // gRPC reports errors with HTTP status 200.
        var status = response.Headers.TryGetValues("grpc-status", out var statuses) ? statuses.First() : "0";
        if (status != "0")
        {
            RecordFailure(request, $"the receiver returned gRPC status {status}");
            return response;
        }

        if (_isFailing)
            LogHealed(log, request.RequestUri);
        _isFailing = false;
        return response;
    }

    private void RecordFailure(HttpRequestMessage request, string why)
    {
        if (!_isFailing)
            LogFailed(log, request.RequestUri, why);
        _isFailing = true;
    }

    [LoggerMessage(
        EventId = 20,
        Level = LogLevel.Warning,
        Message = "Metrics can't be pushed to {Address}: {Why}. The push is retried every OTEL_METRIC_EXPORT_INTERVAL. "
            + "Check OTEL_EXPORTER_OTLP_ENDPOINT, and that OTEL_EXPORTER_OTLP_PROTOCOL (grpc or http/protobuf) matches the receiver"
    )]
    private static partial void LogFailed(ILogger logger, Uri? address, string why);

    [LoggerMessage(EventId = 21, Level = LogLevel.Information, Message = "Metrics are pushed to {Address} again")]
    private static partial void LogHealed(ILogger logger, Uri? address);
}
