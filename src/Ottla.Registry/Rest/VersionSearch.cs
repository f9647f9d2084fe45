using System.Text;
using Ottla.Registry.Records;
using Ottla.Registry.State;
using Ottla.Schemas;
using Ottla.Schemas.Protobuf;
using Ottla.Schemas.Text;

namespace Ottla.Registry.Rest;

/// <summary>
/// Finds the versions of a subject that have the schema of one request, in any spelling: the stored text may differ in
/// formatting and still be the same schema.
/// </summary>
/// <remarks>
/// <para>
/// Identical text is found through an index. A different spelling is recognized only by its <see cref="Fingerprints"/>,
/// which are hashes of the parsed and reprinted schema. A version keeps them once they are computed.
/// </para>
/// <para>
/// Parsing 100,000 versions takes seconds. Of the versions that have no fingerprints yet, a request therefore parses
/// the newest 100. It parses an older version only if its text contains all the names and numbers of the submitted
/// schema.
/// </para>
/// </remarks>
internal sealed class VersionSearch(RegistryState state, SubmittedSchema submitted, bool withDeleted = false)
{
    private const int AlwaysParsedCount = 100;

    /// <summary>How many versions without fingerprints this search has met, counted from the newest.</summary>
    private int _unparsedSeen;

    private Fingerprints SubmittedFingerprints => field ??= FingerprintsOf(submitted.Schema, submitted.ContentAsSent);

    /// <summary>The subject's versions that have the submitted schema, newest first.</summary>
    private List<SchemaVersion> EquivalentVersions =>
        field ??= [
            .. Enumerable
                .Reverse(state.Versions(submitted.Subject, withDeleted))
                .Where(version => IsWorthParsing(version) && HasSubmittedSchema(version)),
        ];

    /// <summary>The names and numbers that any spelling of the submitted schema is expected to contain.</summary>
    private List<byte[]> RequiredWords =>
        field ??= [
            .. WordsOf(submitted.Schema.ToLookupText(inlinesReferences: false))
                .Intersect(WordsOf(submitted.ContentAsSent.Text))
                .Select(Encoding.UTF8.GetBytes),
        ];

    /// <summary>
    /// The newest version with the submitted schema and this contract (metadata and rules). A version with identical
    /// text is preferred to one with another spelling.
    /// </summary>
    public SchemaVersion? Find(DataContract contract) =>
        VersionsWithSameText(contract, IsInSubject).MaxBy(one => one.Version)
        ?? EquivalentVersions.Find(contract.MatchesStored);

    /// <summary>The newest version that <see cref="MatchesIgnoringOmittedParts"/> accepts.</summary>
    public SchemaVersion? FindIgnoringOmittedParts() => EquivalentVersions.Find(MatchesIgnoringOmittedParts);

    /// <summary>
    /// Finds a Protobuf descriptor in the form that an older release stored, which dropped some options. A serializer
    /// that may not register must still find it.
    /// </summary>
    public SchemaVersion? FindLegacyDescriptor()
    {
        if (!submitted.IsProtobufDescriptor || !submitted.Contract.IsAbsent)
            return null;
        var legacyContent = submitted.ContentToStore.WithText(
            ((ProtobufSchema)submitted.Schema).ToReducedText(submitted.Normalizes)
        );
        return state.VersionsWithSchema(legacyContent).Where(IsInSubject).MaxBy(version => version.Version);
    }

    /// <summary>
    /// Whether a version has the submitted schema, and also the submitted metadata and rules. A part that the request
    /// omits matches anything.
    /// </summary>
    public bool MatchesIgnoringOmittedParts(SchemaVersion version) =>
        HasSubmittedSchema(version)
        && submitted.Contract.WithMissingPartsFrom(DataContract.Of(version.Content)).MatchesStored(version);

    /// <summary>
    /// Finds a version with identical text and contract in any subject of the same context (a namespace with its own
    /// schema IDs). The submitted schema can share that version's ID.
    /// </summary>
    public SchemaVersion? FindVersionWithSameContent(DataContract contract) =>
        VersionsWithSameText(contract, version => version.Context == SubjectNames.ContextOf(submitted.Subject))
            .FirstOrDefault();

    /// <summary>
    /// Whether the version has the submitted schema in any spelling. The request may also write out the schemas that
    /// the version references (Inlined). With `normalize=true`, equal normalized forms are enough.
    /// </summary>
    public bool HasSubmittedSchema(SchemaVersion version)
    {
        if (version.Content.Format != submitted.ContentAsSent.Format)
            return false;
        var stored = FingerprintsOf(version);
        return stored.Canonical == SubmittedFingerprints.Canonical
            || stored.Inlined == SubmittedFingerprints.Canonical
            || (submitted.Normalizes && stored.Normalized == SubmittedFingerprints.Normalized);
    }

    private IEnumerable<SchemaVersion> VersionsWithSameText(
        DataContract contract,
        Predicate<SchemaVersion> predicate
    ) =>
        state
            .VersionsWithSchema(submitted.ContentToStore)
            .Concat(submitted.Normalizes ? [] : state.VersionsWithSchema(submitted.ContentAsSent))
            .Where(version => predicate(version) && contract.IsSameAs(DataContract.Of(version.Content)));

    private bool IsInSubject(SchemaVersion version) =>
        version.Subject == submitted.Subject && (withDeleted || !version.IsDeleted);

    /// <summary>A cheap filter that avoids parsing most versions.</summary>
    private bool IsWorthParsing(SchemaVersion version)
    {
        // The submitted schema may contain inline what this version only references. Its words are then not in the
        // version's text, so the filter cannot be used.
        var mayBeInlined = version.Content.References.Length > 0 && submitted.ContentAsSent.References.Length == 0;
        if (mayBeInlined || version.Fingerprints is not null)
            return true;
        var isAmongNewestUnparsed = _unparsedSeen < AlwaysParsedCount;
        _unparsedSeen++;
        return isAmongNewestUnparsed || ContainsRequiredWords(version);
    }

    private bool ContainsRequiredWords(SchemaVersion version)
    {
        var text = version.Content.TextJson.Span;
        var words = RequiredWords;
        for (var at = 0; at < words.Count; at++)
        {
            if (text.IndexOf(words[at]) >= 0)
                continue;

            // Move this word to the front, because the next version most likely lacks it too.
            (words[0], words[at]) = (words[at], words[0]);
            return false;
        }

        return true;
    }

    private Fingerprints FingerprintsOf(SchemaVersion version)
    {
        try
        {
            return version.Fingerprints ??= FingerprintsOf(
                state.Parse(version.Subject, version.Content),
                version.Content
            );
        }
        catch (SchemaException)
        {
            return Fingerprints.None;
        }
    }

    /// <summary>
    /// Computes three hashes of a schema without its contract: of its reprinted text (Canonical), of its normalized
    /// form (Normalized), and of its text with the references inlined (Inlined, which differs only for Avro).
    /// </summary>
    private static Fingerprints FingerprintsOf(Schema schema, SchemaContent content)
    {
        var withoutContract = content with { Metadata = default, RuleSet = default };
        var canonicalContent = withoutContract.WithText(schema.ToLookupText(inlinesReferences: false));
        var canonical = canonicalContent.ComputeGuid();
        if (content.Format != Schema.AvroFormat)
        {
            var normalized = StoredSchemas.ToStoredForm(schema, withoutContract, normalize: true).ComputeGuid();
            return new Fingerprints(canonical, normalized, Inlined: canonical);
        }

        // Avro's lookup text is already normalized, so only references can make the three hashes differ.
        if (content.References.Length == 0)
            return new Fingerprints(canonical, Normalized: canonical, Inlined: canonical);

        var inlined = withoutContract.WithText(schema.ToLookupText(inlinesReferences: true)) with { References = [] };
        return new Fingerprints(
            canonical,
            Normalized: StoredSchemas.WithSortedReferences(canonicalContent).ComputeGuid(),
            Inlined: inlined.ComputeGuid()
        );
    }

    /// <summary>Splits a text into its runs of ASCII letters, digits and underscores.</summary>
    private static string[] WordsOf(string text)
    {
        var wordsAndSpaces = new string([.. text.Select(letter => IsWordCharacter(letter) ? letter : ' ')]);
        return wordsAndSpaces.Split(' ', StringSplitOptions.RemoveEmptyEntries);
    }

    private static bool IsWordCharacter(char letter) => char.IsAsciiLetterOrDigit(letter) || letter == '_';
}
