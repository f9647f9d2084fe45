using System.Globalization;
using Ottla.Configuration.Settings;

namespace Ottla.Configuration.Changes;

/// <summary>
/// Validates changes to a topic's import configs. During an import, a mirror or a restore fills the topic, and it is
/// read-only for other clients.
/// </summary>
/// <remarks>
/// The topic's configs hold the state of its import, which only moves forward:
/// 1. Open: the topic is created with an owner, the mirror or restore that writes batches to it.
/// 2. Sealed: no more batches are imported, but the topic is still read-only.
/// 3. Removed: the owner config is deleted, which makes the topic writable.
/// These rules keep a delayed request from moving an import back to an earlier state.
/// </remarks>
internal static class ImportRules
{
    public static ConfigRefusal? Check(
        IReadOnlyDictionary<string, string> current,
        IReadOnlyDictionary<string, string> next
    )
    {
        var (before, after) = (ImportState.Of(current), ImportState.Of(next));
        if (after.IsImporting && after.Owner != before.Owner)
            return ConfigRefusal.InvalidConfig($"{ImportState.OwnerName} can only be set when a topic is created.");
        if (before.IsOpen && !after.IsImporting)
        {
            return ConfigRefusal.InvalidConfig(
                $"{ImportState.OwnerName} cannot be removed while the import is open. Promote the mirror, or finish the restore."
            );
        }

        if (before.IsSealed && after.IsOpen)
            return ConfigRefusal.InvalidConfig("A sealed import cannot be opened again.");
        if (after.IsSealed && !after.IsImporting)
            return ConfigRefusal.InvalidConfig("The topic has no import that could be sealed.");
        return CheckMirrorState(current, next, before, after);
    }

    private static ConfigRefusal? CheckMirrorState(
        IReadOnlyDictionary<string, string> current,
        IReadOnlyDictionary<string, string> next,
        ImportState before,
        ImportState after
    )
    {
        var old = current.GetValueOrDefault(ImportState.MirrorStateName);
        var requested = next.GetValueOrDefault(ImportState.MirrorStateName);
        if (old == requested)
            return null;

        // A mirror stores its own state in a topic config whose value starts with a version, such as "7:...". That
        // config can be removed only together with the import. An update must carry the next version ("8:..."), so a
        // request that is based on an outdated state fails, like a compare-and-set.
        var isValidRemoval = requested is null && !after.IsImporting;
        var isValidUpdate = requested is not null && before.IsImporting && VersionOf(requested) == VersionOf(old) + 1;
        var isValidTransition = isValidRemoval || isValidUpdate;
        return isValidTransition
            ? null
            : ConfigRefusal.InvalidConfig(
                $"{ImportState.MirrorStateName} is managed by the mirror, and has changed meanwhile."
            );
    }

    /// <summary>Returns the version number before the colon in a mirror's state, or 0 if there is none.</summary>
    public static long VersionOf(string? state) =>
        long.TryParse(state?.Split(':', 2)[0], NumberStyles.None, CultureInfo.InvariantCulture, out var version)
            ? version
            : 0;
}
