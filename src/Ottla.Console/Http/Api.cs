using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Ottla.Client;
using Ottla.Protocol.Primitives;
using Ottla.RecordSets;
using Ottla.Schemas.Remote;
using Ottla.Security;

namespace Ottla.Console.Http;

/// <summary>Rejects an HTTP request with a status code and a message for the user.</summary>
internal sealed class RefusedException(string message, int status = StatusCodes.Status400BadRequest)
    : Exception(message)
{
    public int Status => status;

    /// <summary>Whether the change may have been applied nevertheless.</summary>
    public bool IsOutcomeUnknown { get; init; }

    /// <summary>Refuses a change that would do something other than what the user has seen and confirmed.</summary>
    public static RefusedException Conflict(string message) => new(message, StatusCodes.Status409Conflict);
}

/// <summary>
/// Wraps the web console's functions as HTTP handlers: reads and writes JSON, turns exceptions into error responses,
/// and logs each change.
/// </summary>
internal sealed partial class Api(bool isReadOnly, Action onChanged, ConsoleAudit audit, ILogger log)
{
    public static RequestDelegate QueryHandler<T>(
        JsonTypeInfo<T> type,
        Func<HttpRequest, CancellationToken, Task<T>> handler
    ) =>
        WithErrorHandling(async context =>
        {
            var response = await handler(context.Request, context.RequestAborted).ConfigureAwait(false);
            await WriteJson(context, type, response).ConfigureAwait(false);
        });

    /// <summary>Creates a read-only handler whose request has a JSON body.</summary>
    public static RequestDelegate QueryWithBodyHandler<TIn, TOut>(
        JsonTypeInfo<TIn> requestType,
        JsonTypeInfo<TOut> type,
        Func<TIn, CancellationToken, Task<TOut>> handler
    ) =>
        WithErrorHandling(async context =>
        {
            var request = await ReadJson(context, requestType).ConfigureAwait(false);
            var response = await handler(request, context.RequestAborted).ConfigureAwait(false);
            await WriteJson(context, type, response).ConfigureAwait(false);
        });

    /// <summary>Creates a handler that makes a change and responds with a sentence that describes the result.</summary>
    /// <param name="describeTarget">Names what a failed change was aimed at, where no broker audits that.</param>
    public RequestDelegate ChangeHandler<T>(
        JsonTypeInfo<T> type,
        Func<T, CancellationToken, Task<string>> change,
        Func<T, string>? describeTarget = null
    ) =>
        WithErrorHandling(async context =>
        {
            if (isReadOnly)
                throw new RefusedException("This console is read-only.");
            var request = await ReadJson(context, type).ConfigureAwait(false);
            var target = describeTarget?.Invoke(request);
            var message = await RunAudited(context, target, () => change(request, context.RequestAborted))
                .ConfigureAwait(false);
            onChanged();
            var host = context.Connection.RemoteIpAddress?.ToString() ?? "?";
            var who = context.User.Identity?.Name is { } user ? $"{user} at {host}" : host;
            LogChange(log, who, message);
            await WriteJson(context, ApiJson.Default.DoneResponse, new DoneResponse(message)).ConfigureAwait(false);
        });

    /// <summary>
    /// Creates a handler that serves records. A file download is recorded in the audit log, even if it ends early.
    /// </summary>
    public RequestDelegate RecordsHandler(Func<HttpContext, Task> serve) =>
        WithErrorHandling(async context =>
        {
            var outcome = AuditEvent.Unknown;
            try
            {
                await serve(context).ConfigureAwait(false);
                if (!context.RequestAborted.IsCancellationRequested)
                    outcome = AuditEvent.Success;
            }
            finally
            {
                var hasSentData = outcome == AuditEvent.Success || context.Response.HasStarted;
                if (hasSentData && IsDownload(context.Response))
                    audit.Export(context, outcome);
            }
        });

    public static RequestDelegate WithErrorHandling(Func<HttpContext, Task> serve) =>
        async context =>
        {
            // Track the Kafka requests made for this HTTP request, so that an error message can name the last one.
            LastKafkaRequest.BeginRequest();
            try
            {
                await serve(context).ConfigureAwait(false);
            }
            catch (Exception fault) when (ToHttpError(fault) is not null)
            {
                var (status, message) = ToHttpError(fault)!.Value;
                if (context.Response.HasStarted)
                {
                    // Abort the connection, so that a partial response does not look complete.
                    context.Abort();
                    return;
                }

                context.Response.StatusCode = status;
                await WriteJson(context, ApiJson.Default.ErrorResponse, new ErrorResponse(message))
                    .ConfigureAwait(false);
            }
        };

    /// <summary>
    /// Maps an expected exception to a status and a message for the user. Returns null for any other, which is a bug.
    /// </summary>
    public static (int Status, string Message)? ToHttpError(Exception fault) =>
        fault switch
        {
            RefusedException refused => (refused.Status, refused.Message),
            RecordSetException invalid => (StatusCodes.Status400BadRequest, invalid.Message),
            JsonException unreadable => (
                StatusCodes.Status400BadRequest,
                $"The request has an invalid value at {unreadable.Path ?? "$"}. A number may be too large or not whole."
            ),
            BrokerException failed when failed.Code.IsDenial() => (
                StatusCodes.Status403Forbidden,
                $"You are not authorized to do this: {FormatBrokerError(failed)}"
            ),
            BrokerException failed => (StatusCodes.Status502BadGateway, FormatBrokerError(failed)),
            // Only these statuses of the schema registry are passed on to the browser. The browser would take a 401
            // from the registry as the end of the user's console session.
            RegistryException { Status: 400 or 403 or 404 or 409 or 422 } failed => (failed.Status, failed.Message),
            RegistryException failed => (StatusCodes.Status502BadGateway, failed.Message),
            TimeoutException timeout => (
                StatusCodes.Status504GatewayTimeout,
                $"The cluster is not responding: {timeout.Message}"
            ),
            _ => null,
        };

    public static async Task<T> ReadJson<T>(HttpContext context, JsonTypeInfo<T> type)
    {
        if (context.Request.ContentType?.StartsWith("application/json", StringComparison.Ordinal) != true)
            throw new RefusedException("The request must be application/json.");
        var request = await JsonSerializer
            .DeserializeAsync(context.Request.Body, type, context.RequestAborted)
            .ConfigureAwait(false)
            ?? throw new RefusedException("The request is empty.");
        ValidateRequired(request, type, name: "");
        return request;
    }

    /// <summary>Rejects what the serializer lets through: missing non-nullable fields and null array items.</summary>
    private static void ValidateRequired(object? value, JsonTypeInfo type, string name)
    {
        if (value is null)
            throw new RefusedException($"The request is missing {name}.");
        if (value is object?[] items)
        {
            foreach (var item in items)
                ValidateRequired(item, type.Options.GetTypeInfo(type.ElementType!), $"an item of {name}");
        }

        foreach (var field in type.Properties)
        {
            var fieldValue = field.Get!(value);
            if (fieldValue is not null || !field.IsGetNullable)
                ValidateRequired(fieldValue, type.Options.GetTypeInfo(field.PropertyType), field.Name);
        }
    }

    public static async Task WriteJson<T>(HttpContext context, JsonTypeInfo<T> type, T response)
    {
        context.Response.ContentType = "application/json; charset=utf-8";
        await JsonSerializer
            .SerializeAsync(context.Response.Body, response, type, context.RequestAborted)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Runs a change and records its outcome in the audit log. For a failure, only the HTTP status and the target are
    /// recorded, because the message can quote a secret from the request.
    /// </summary>
    private async Task<string> RunAudited(HttpContext context, string? target, Func<Task<string>> change)
    {
        try
        {
            var message = await change().ConfigureAwait(false);
            audit.Change(context, AuditEvent.Success, message);
            return message;
        }
        catch (Exception failure)
        {
            // After a timeout or an unexpected exception, the change may or may not have been applied.
            var isUnknown = failure is TimeoutException or RefusedException { IsOutcomeUnknown: true };
            var status = isUnknown ? null : ToHttpError(failure)?.Status;
            audit.Change(context, status is null ? AuditEvent.Unknown : $"HTTP {status}", detail: target);
            throw;
        }
    }

    private static bool IsDownload(HttpResponse response) => response.Headers.ContentDisposition.Count > 0;

    private static string FormatBrokerError(BrokerException failed)
    {
        var name = failed.Code.ProtocolName();
        var text = failed.Message.Contains(name, StringComparison.Ordinal)
            ? failed.Message
            : $"{failed.Message} ({name})";
        if (text == name)
            text = $"The cluster has not accepted the request ({name})";
        var sentence = $"{text.TrimEnd('.')}.";

        // The broker's address helps to find a failure of the cluster, but not a mistake in the request.
        return failed.IsRetriable && LastKafkaRequest.Text is { } last ? $"{sentence} Last request: {last}." : sentence;
    }

    [LoggerMessage(EventId = 1950, Level = LogLevel.Information, Message = "{Who}: {Change}")]
    private static partial void LogChange(ILogger logger, string who, string change);
}
