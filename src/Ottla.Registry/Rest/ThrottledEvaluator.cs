using System.Diagnostics.CodeAnalysis;
using Ottla.Registry.State;

namespace Ottla.Registry.Rest;

/// <summary>
/// Limits how many expensive schema registry requests are evaluated at once, so that they do not take the CPU from
/// cheap reads or from the broker. It is thread-safe.
/// </summary>
/// <remarks>
/// Evaluating a request yields a <see cref="Decision"/>: its response and the records to append to `_schemas`. There is
/// one semaphore for each kind of expensive work: parsing a schema, listing the whole registry, and checking
/// compatibility. A slot is a permit of one of them. Cheap requests need no slot.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The semaphores hold no system resource.")]
internal sealed class ThrottledEvaluator
{
    /// <summary>A schema of this size is parsed in a few milliseconds.</summary>
    private const int SmallBodyBytes = 64 << 10;

    private readonly SemaphoreSlim _parsing = new(2);

    /// <summary>A list of all schemas can take as much memory as the state.</summary>
    private readonly SemaphoreSlim _listing = new(1);

    /// <summary>A compatibility check can take a second for each version.</summary>
    private readonly SemaphoreSlim _checking = new(Math.Clamp(Environment.ProcessorCount / 2, 1, 4));

    /// <summary>Computes the response to a request, and the records to append, in a slot that fits its cost.</summary>
    public async Task<Decision> Decide(
        RegistryState state,
        RestRequest request,
        SubjectAccess access,
        CancellationToken cancellation
    )
    {
        if (request.Path is ["schemas" or "subjects" or "contexts"])
            return await DecideIn(_listing, request).ConfigureAwait(false);
        var mayParseSchema = request.Method == "POST" || request.QueryValue("format") is not null;
        if (!mayParseSchema)
            return RestRoutes.Decide(state, request, access);
        var isSchemaLookup = request.Path is ["subjects", _];
        if (request.Body.Length <= SmallBodyBytes || isSchemaLookup)
        {
            // Most registrations come from serializers and find that their schema is already registered. So first try
            // the request with compatibility checks disallowed, and repeat it in a checking slot only if it needs one.
            var quick = await DecideIn(_parsing, request.DeferringCompatibilityCheck()).ConfigureAwait(false);
            if (!ReferenceEquals(quick, Decision.NeedsCompatibilityCheck))
                return quick;
        }

        return await DecideIn(_checking, request).ConfigureAwait(false);

        async Task<Decision> DecideIn(SemaphoreSlim slots, RestRequest variant)
        {
            // Requests that waited for the same read of `_schemas` resume sequentially on one thread. Yield, so that a
            // slow decision does not delay the other requests.
            await slots.WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            try
            {
                return RestRoutes.Decide(state, variant, access);
            }
            finally
            {
                slots.Release();
            }
        }
    }
}
