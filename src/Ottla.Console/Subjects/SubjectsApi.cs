using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Ottla.Network;
using Ottla.Schemas;
using Ottla.Schemas.Remote;
using Ottla.Schemas.Text;

namespace Ottla.Console.Subjects;

/// <summary>The contents of the schema registry, for the web console's list of subjects.</summary>
/// <param name="Url">The registry's URL, or null if the console has no registry.</param>
/// <param name="Compatibility">The global compatibility level.</param>
/// <param name="Subjects">The names of all subjects.</param>
/// <param name="Latest">The latest version of each subject, as far as the registry lists them.</param>
internal sealed record SubjectsResponse(string? Url, string? Compatibility, string[] Subjects, LatestVersion[] Latest);

internal sealed record LatestVersion(string Subject, string Type, int Version);

internal sealed record SubjectResponse(int[] Versions, string Compatibility);

/// <summary>One version. Its text is indented, so that a difference can be shown by lines.</summary>
internal sealed record SchemaResponse(int Version, int Id, string Type, string Text, SchemaReference[] References);

internal sealed record SchemaRequest(string Subject, string Type, string Text, SchemaReference[] References);

internal sealed record CheckResponse(bool IsCompatible, string[] Reasons);

internal sealed record CompatibilityRequest(string Subject, string Level);

internal sealed record SubjectRequest(string Subject);

/// <summary>
/// Serves the web console's requests for subjects, versions and compatibility by calling the schema registry's REST
/// API. Every method can throw a RegistryException.
/// </summary>
internal sealed class SubjectsApi(ConsoleRegistry? registry, NetworkPlatform platform)
{
    private static readonly JsonWriterOptions _indented = new()
    {
        Indented = true,
        NewLine = "\n",
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>Null if the console has no registry.</summary>
    public RegistryClient? Client => registry?.Endpoint() is { } endpoint ? new(endpoint, platform) : null;

    public RegistryClient RequiredClient =>
        Client ?? throw new RegistryException("The console has no schema registry.", StatusCodes.Status400BadRequest);

    private RegistryClient WritableClient =>
        registry is { IsReadOnly: true }
            ? throw new RegistryException(
                "A Kafka user cannot change an external schema registry through the console.",
                StatusCodes.Status403Forbidden
            )
            : RequiredClient;

    public async Task<SubjectsResponse> List(CancellationToken cancellation)
    {
        if (registry?.Endpoint() is not { } endpoint)
            return new SubjectsResponse(Url: null, Compatibility: null, Subjects: [], Latest: []);
        var subjects = await RequiredClient.Get("/subjects", ParseStrings, cancellation).ConfigureAwait(false);
        var level = await RequiredClient.Get("/config", ParseCompatibilityLevel, cancellation).ConfigureAwait(false);
        return new SubjectsResponse(
            endpoint.ToString(),
            level,
            subjects,
            await FetchLatestVersions(cancellation).ConfigureAwait(false)
        );
    }

    public async Task<SubjectResponse> Describe(string subject, CancellationToken cancellation)
    {
        var versions = await RequiredClient
            .Get(
                $"{RegistryClient.PathOf(subject)}/versions",
                json => json.EnumerateArray().Select(version => version.GetInt32()).ToArray(),
                cancellation
            )
            .ConfigureAwait(false);
        var level = await RequiredClient
            .Get($"/config/{Uri.EscapeDataString(subject)}?defaultToGlobal=true", ParseCompatibilityLevel, cancellation)
            .ConfigureAwait(false);
        return new(versions, level);
    }

    public Task<SchemaResponse> GetVersion(string subject, long version, CancellationToken cancellation) =>
        RequiredClient.Get(
            $"{RegistryClient.PathOf(subject)}/versions/{version}",
            json =>
            {
                var source = RegistrySchemas.SourceOf(json);
                var text = source.Format == Schema.ProtobufFormat ? source.Text : Indent(source.Text);
                return new SchemaResponse(
                    json.GetProperty("version").GetInt32(),
                    json.GetProperty("id").GetInt32(),
                    source.Format,
                    text,
                    [.. source.References]
                );
            },
            cancellation
        );

    public Task<CheckResponse> CheckCompatibility(SchemaRequest request, CancellationToken cancellation) =>
        RequiredClient.Send(
            "POST",
            $"/compatibility{RegistryClient.PathOf(request.Subject)}/versions?verbose=true",
            SourceOf(request).ToJson(),
            ParseCheckResponse,
            cancellation
        );

    public async Task<string> Register(SchemaRequest request, CancellationToken cancellation)
    {
        var id = await WritableClient.Register(request.Subject, SourceOf(request), cancellation).ConfigureAwait(false);
        return $"Registered in {request.Subject} with ID {id}.";
    }

    public Task<string> SetCompatibility(CompatibilityRequest request, CancellationToken cancellation) =>
        WritableClient.Send(
            "PUT",
            $"/config/{Uri.EscapeDataString(RequireName(request.Subject))}",
            new JsonObject { ["compatibility"] = request.Level },
            _ => $"The compatibility of {request.Subject} is {request.Level}.",
            cancellation
        );

    public Task<string> Delete(SubjectRequest request, CancellationToken cancellation) =>
        WritableClient.Send(
            "DELETE",
            RegistryClient.PathOf(RequireName(request.Subject)),
            null,
            _ => $"Deleted {request.Subject}. Its IDs can still be read.",
            cancellation
        );

    /// <summary>
    /// Empty if an external registry lacks this request, or if the response is too large. The subjects are still
    /// listed.
    /// </summary>
    private async Task<LatestVersion[]> FetchLatestVersions(CancellationToken cancellation)
    {
        try
        {
            return await RequiredClient
                .Get(
                    "/schemas?latestOnly=true",
                    json => json.EnumerateArray().Select(ParseLatestVersion).ToArray(),
                    cancellation
                )
                .ConfigureAwait(false);
        }
        catch (RegistryException)
        {
            return [];
        }
    }

    private static CheckResponse ParseCheckResponse(JsonElement json)
    {
        var isCompatible = json.GetProperty("is_compatible").GetBoolean();
        return new(isCompatible, json.TryGetProperty("messages", out var reasons) ? ParseStrings(reasons) : []);
    }

    private static LatestVersion ParseLatestVersion(JsonElement json) =>
        new(
            json.GetProperty("subject").ToString(),
            RegistrySchemas.SourceOf(json).Format,
            json.GetProperty("version").GetInt32()
        );

    private static SchemaSource SourceOf(SchemaRequest request)
    {
        RequireName(request.Subject);
        return new(request.Type, request.Text, request.References);
    }

    /// <summary>
    /// Rejects an empty subject, which would give the path of another resource, such as the global config.
    /// </summary>
    private static string RequireName(string subject) =>
        subject.Length > 0
            ? subject
            : throw new RegistryException("The subject needs a name.", StatusCodes.Status400BadRequest);

    private static string[] ParseStrings(JsonElement json) =>
        [.. json.EnumerateArray().Select(item => item.ToString())];

    private static string ParseCompatibilityLevel(JsonElement json) =>
        json.TryGetProperty("compatibilityLevel", out var level) ? level.ToString() : "BACKWARD";

    private static string Indent(string text)
    {
        var bytes = new MemoryStream();
        var options = new JsonDocumentOptions
        {
            MaxDepth = SchemaLimits.JsonDepthMax,
            CommentHandling = JsonCommentHandling.Skip,
        };
        using (var writer = new Utf8JsonWriter(bytes, _indented))
            JsonElement.Parse(text, options).WriteTo(writer);
        return Encoding.UTF8.GetString(bytes.ToArray());
    }
}
