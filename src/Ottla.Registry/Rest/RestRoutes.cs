using System.Text.Json.Nodes;
using Ottla.Registry.Records;
using Ottla.Registry.State;
using Ottla.Schemas;
using Ottla.Schemas.Text;

namespace Ottla.Registry.Rest;

/// <summary>Confluent's REST API as a function without I/O: a request and the state give a response and the records to append.</summary>
internal static class RestRoutes
{
    private static readonly string[] _methods = ["GET", "POST", "PUT", "DELETE"];

    private delegate Decision Handler(RegistryState state, RestRequest request, SubjectAccess access);

    /// <summary>Null if the request has a route; that does not depend on the state.</summary>
    public static RestResponse? WhyNoRoute(RestRequest request) => Find(request.Method, request.Path) is not null ? null
        : _methods.Any(method => Find(method, request.Path) is not null) ? RestResponse.Error(405, "HTTP 405 Method Not Allowed")
        : RestResponse.Error(404, "HTTP 404 Not Found");

    /// <summary>Whether a response of 200 stays true whatever is registered later.</summary>
    public static bool IsImmutable(RestRequest request) =>
        request is { Method: "GET", Path: ["schemas", "ids" or "guids", _] or ["schemas", "ids", _, "schema"] } && !request.Flag("fetchMaxId");

    public static Decision Decide(RegistryState state, RestRequest request, SubjectAccess access)
    {
        try
        {
            return Find(request.Method, request.Path)?.Invoke(state, request, access) ?? WhyNoRoute(request)!;
        }
        catch (RestException refused)
        {
            return refused.ToResponse();
        }
        catch (SchemaException invalid)
        {
            return RestResponse.Error(RestException.InvalidSchema, invalid.Message);
        }
    }

    private static Handler? Find(string method, string[] path) => (method, Array.ConvertAll(path, SubjectNames.WithoutDefaultContext)) switch
    {
        ("GET" or "POST", []) => (_, _, _) => RestResponse.Ok(new JsonObject()),
        ("GET", ["schemas", "types"]) => (_, _, _) => RestResponse.List([Schema.JsonFormat, Schema.ProtobufFormat, Schema.AvroFormat]),
        ("GET", ["contexts"]) => Lookup(api => api.Contexts()),
        ("GET", ["schemas"]) => Lookup(api => api.Schemas()),
        ("GET", ["schemas", "ids", var id]) => Lookup(api => api.ById(id)),
        ("GET", ["schemas", "ids", var id, "schema"]) => Lookup(api => api.TextById(id)),
        ("GET", ["schemas", "ids", var id, "subjects"]) => Lookup(api => api.SubjectsById(id)),
        ("GET", ["schemas", "ids", var id, "versions"]) => Lookup(api => api.VersionsById(id)),
        ("GET", ["schemas", "guids", var guid]) => Lookup(api => api.ByGuid(guid)),
        ("GET", ["schemas", "guids", var guid, "ids"]) => Lookup(api => api.IdsByGuid(guid)),
        ("GET", ["subjects"]) => Lookup(api => api.Subjects()),
        ("GET", ["subjects", var subject, "metadata"]) => Lookup(api => api.WithMetadata(subject)),
        ("GET", ["subjects", var subject, "versions"]) => Lookup(api => api.Versions(subject)),
        ("GET", ["subjects", var subject, "versions", var version]) => Lookup(api => api.Version(subject, version)),
        ("GET", ["subjects", var subject, "versions", var version, "schema"]) => Lookup(api => api.VersionText(subject, version)),
        ("GET", ["subjects", var subject, "versions", var version, "referencedby"]) => Lookup(api => api.ReferencedBy(subject, version)),
        ("POST", ["subjects", var subject]) => Registration(api => api.LookUp(subject)),
        ("POST", ["subjects", var subject, "versions"]) => Registration(api => api.Register(subject)),
        ("POST", ["compatibility", "subjects", var subject, "versions"]) => Registration(api => api.CheckCompatibility(subject, null)),
        ("POST", ["compatibility", "subjects", var subject, "versions", var version]) => Registration(api => api.CheckCompatibility(subject, version)),
        ("DELETE", ["subjects", var subject]) => Deletion(api => api.DeleteSubject(subject)),
        ("DELETE", ["subjects", var subject, "versions", var version]) => Deletion(api => api.DeleteVersion(subject, version)),
        (_, ["config" or "mode"]) => Setting(method, path[0], null),
        (_, ["config" or "mode", var subject]) => Setting(method, path[0], subject is "" or "__GLOBAL" ? null : subject),
        _ => null,
    };

    private static Handler? Setting(string method, string kind, string? subject) => (method, kind) switch
    {
        ("GET", "config") => Settings(api => api.GetConfig(subject)),
        ("PUT", "config") => Settings(api => api.SetConfig(subject)),
        ("DELETE", "config") => Settings(api => api.DeleteConfig(subject)),
        ("GET", _) => Settings(api => api.GetMode(subject)),
        ("PUT", _) => Settings(api => api.SetMode(subject)),
        ("DELETE", _) => Settings(api => api.DeleteMode(subject)),
        _ => null,
    };

    private static Handler Lookup(Func<LookupApi, Decision> run) => (state, request, access) => run(new(state, request, access));

    private static Handler Registration(Func<RegistrationApi, Decision> run) => (state, request, access) => run(new(state, request, access));

    private static Handler Deletion(Func<DeletionApi, Decision> run) => (state, request, access) => run(new(state, request, access));

    private static Handler Settings(Func<SettingsApi, Decision> run) => (state, request, access) => run(new(state, request, access));
}
