using Ottla.Registry.Records;
using Ottla.Registry.State;
using Ottla.Security.Authorization;

namespace Ottla.Registry.Rest;

/// <summary>
/// Rewrites a schema registry request so that it has the full name of the subject that it really addresses, which
/// handlers then authorize. A context in the URL becomes a prefix: `/contexts/dev/subjects/orders` turns into
/// `/subjects/:.dev:orders`. A subject that is configured as an alias is replaced by its target.
/// </summary>
internal static class SubjectResolver
{
    /// <summary>
    /// Moves the context of `/contexts/NAME/...` into the subject or the parameter that selects subjects.
    /// </summary>
    public static RestRequest MoveContextFromPathToSubject(RestRequest request)
    {
        if (request.Path is not ["contexts", var name, _, ..])
            return request;

        var isInvalidContextName = name.Trim(':').Contains(':', StringComparison.Ordinal);
        if (isInvalidContextName)
            return request;
        var context = SubjectNames.PrefixOfContext(name);
        var path = request.Path[2..];

        // If the path names a subject, qualify that: `subjects/orders` becomes `subjects/:.dev:orders`.
        var isSubjectSetting = path is ["config" or "mode", _];
        var subjectIndex = isSubjectSetting ? 1 : IndexOfSubject(path);
        if (subjectIndex > 0)
            path[subjectIndex] = Qualify(path[subjectIndex]);

        return path switch
        {
            // Contexts cannot be nested. The unchanged request matches no route.
            ["contexts", _, _, ..] => request,
            // Without a subject, these are the settings of the context itself: `config/:.dev:`.
            ["config" or "mode"] => request.WithPath([path[0], context]),
            // Lists and look-ups by ID select their subjects with a query parameter.
            ["schemas" or "subjects"] => WithQualified("subjectPrefix"),
            ["schemas", "ids", ..] => WithQualified("subject"),
            _ => request.WithPath(path),
        };

        // A subject that names its own context (`:.dev:`) or all contexts (`:*:`) stays as it is. A missing subject
        // becomes the bare context, which selects all of its subjects.
        string Qualify(string? subject) => subject is [':', '.' or '*', ..] ? subject : context + subject;

        RestRequest WithQualified(string parameter) =>
            request.WithPath(path).WithParameter(parameter, Qualify(request.QueryValue(parameter)));
    }

    /// <summary>Follows one alias. An alias of an alias is not followed, so there are no cycles.</summary>
    /// <remarks>
    /// `config/SUBJECT` and `mode/SUBJECT` are not redirected, so that the alias itself can be read and changed. A
    /// request that another node has forwarded is already resolved.
    /// </remarks>
    public static RestRequest ApplyAlias(RegistryState state, RestRequest request, SubjectAccess access)
    {
        var subjectIndex = IndexOfSubject(request.Path);
        string? given = null;
        if (subjectIndex > 0)
            given = request.Path[subjectIndex];
        else if (request.Path is ["schemas", "ids", ..])
            given = request.QueryValue("subject");
        if (request.IsAliasResolved || given is null)
            return request;
        var alias = SubjectNames.WithoutDefaultContext(given);
        if (new SubjectSettings(state, alias).AliasTarget is not { } target)
            return request;
        access.Require(Operation.Describe, alias);

        // Routing removes one leading `:.:` (the default context's prefix) from a subject. Add one here, so that
        // routing yields exactly the target that was authorized when the alias was set.
        target = SubjectNames.DefaultPrefix + target;
        return subjectIndex > 0
            ? request.WithPath([.. request.Path[..subjectIndex], target, .. request.Path[(subjectIndex + 1)..]])
            : request.WithParameter("subject", target);
    }

    private static int IndexOfSubject(string[] path) =>
        path switch
        {
            ["subjects", _, ..] => 1,
            ["compatibility", "subjects", _, ..] => 2,
            _ => -1,
        };
}
