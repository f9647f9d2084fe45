using Ottla.Broker.Net;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Access.Changes;

/// <summary>One item of a request that changes something.</summary>
/// <param name="Resource">Such as `Topic:orders`.</param>
/// <param name="Detail">What is requested, without secrets.</param>
/// <param name="Key">Finds the item's result in the response, by equality.</param>
internal sealed record Change(string Resource, string? Detail, object Key)
{
    /// <inheritdoc cref="Ottla.Security.AuditEvent.Topic"/>
    public string? Topic { get; init; }
}

/// <summary>The result of the changes with one key.</summary>
/// <param name="Key">See <see cref="Change.Key"/>.</param>
/// <param name="Error">None if it was applied.</param>
/// <param name="Actual">What was changed, if the request gives only a filter.</param>
internal sealed record ChangeResult(object Key, ErrorCode Error, Change? Actual = null);

/// <summary>How the requests of one API appear in the audit log.</summary>
/// <param name="ChangesOf">
/// Runs before the handler, which may modify the request. It returns nothing for a dry run.
/// </param>
/// <param name="ResultsOf">Reads the response.</param>
internal sealed record ChangeAudit(
    Func<RequestContext, IEnumerable<Change>> ChangesOf,
    Func<IMessage, IEnumerable<ChangeResult>> ResultsOf
)
{
    public static ChangeAudit Of<TRequest, TResponse>(
        Func<TRequest, IEnumerable<Change>> changes,
        Func<TResponse, IEnumerable<ChangeResult>> results
    ) => new(context => changes((TRequest)context.Request!), response => results((TResponse)response));

    /// <summary>For an API with one change, whose result is the response's own error code.</summary>
    public static ChangeAudit OfSingle<TRequest>(Func<TRequest, string> resource) =>
        Of<TRequest, IErrorResponse>(
            request => [new Change(resource(request), Detail: null, Key: "")],
            response => [new ChangeResult(Key: "", response.ErrorCode)]
        );
}
