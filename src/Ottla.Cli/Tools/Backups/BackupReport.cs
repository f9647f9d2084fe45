using System.Text.Json.Nodes;
using Ottla.Backup.Format;
using Ottla.Backup.Restoring;
using Ottla.Backup.Saving;
using Ottla.Backup.Storage;
using Ottla.Cli.Formatters;
using Ottla.Protocol.Wire;
using static Ottla.Cli.Formatters.Amounts;

namespace Ottla.Cli.Tools.Backups;

/// <summary>Prints the results of `ottla backup` and `ottla restore`, as sentences or as one JSON object on each line.</summary>
internal sealed class BackupReport(CliContext context)
{
    /// <summary>Text from a manifest must not control the terminal.</summary>
    public static string Printable(string text) =>
        string.Concat(text.Select(letter => char.IsControl(letter) && letter != '\n' ? '?' : letter));

    public void Write(BackupResult result)
    {
        var (backup, copied) = result;
        var contents = new Contents(backup.Topics.Count, backup.Topics.Sum(topic => topic.Partitions.Count), backup.Groups.Count,
            backup.Schemas?.Versions.Count ?? 0, backup.Acls.Count, backup.Quotas.Count);
        var json = contents.ToJson(backup.Id, copied, backup.Notes);
        json["bytes"] = backup.Bytes;
        Write(json, $"Backup {backup.Id} is complete: {contents}.\nCopied {Size(copied)}; the backup has {Size(backup.Bytes)}.",
            backup.Notes);
    }

    public void Write(RestoreResult result)
    {
        var (plan, id) = (result.Plan, result.Plan.Manifest.Id);
        var contents = new Contents(plan.Topics.Count, plan.Partitions.Count(), result.Groups, result.Schemas, result.Acls, result.Quotas);
        var text = $"Restored from backup {id}: {contents}.\nCopied {Size(result.CopiedBytes)}.";
        Write(contents.ToJson(id, result.CopiedBytes, result.Notes), text, result.Notes);
    }

    public void Write(PruneResult result)
    {
        var (kept, deleted, files, bytes) = result;
        Write(new() { ["kept"] = kept, ["deleted"] = Texts(deleted), ["files"] = files, ["bytes"] = bytes },
            $"Kept {Count(kept, "backup")}. Deleted {Count(deleted.Count, "backup")} and {Count(files, "data file")} ({Size(bytes)}).", []);
    }

    /// <summary>Returns whether all are intact.</summary>
    public bool Write(List<VerifiedBackup> backups)
    {
        foreach (var (id, files, bytes, problems) in backups)
        {
            var isIntact = problems.Count == 0;
            var text = isIntact
                ? $"Backup {id} is intact: {Count(files, "data file")}, {Size(bytes)}."
                : $"Backup {id} is damaged:\n  {string.Join("\n  ", problems)}";
            Write(new() { ["backup"] = id, ["intact"] = isIntact, ["files"] = files, ["bytes"] = bytes, ["problems"] = Texts(problems) },
                text, []);
        }

        return backups.TrueForAll(backup => backup.Problems.Count == 0);
    }

    public void WriteNotes(IEnumerable<Note> notes)
    {
        foreach (var (kind, message) in notes)
        {
            var label = kind switch
            {
                Note.Gap => "Gap",
                Note.Truncated => "Warning",
                Note.NotSaved => "Not saved",
                Note.NotRestored => "Not restored",
                _ => "Note",
            };
            context.Out.WriteLine($"{label}: {Printable(message)}");
        }
    }

    private static JsonArray Texts(IEnumerable<string> texts) => new([.. texts.Select(text => JsonValue.Create(text))]);

    private void Write(JsonObject json, string text, IEnumerable<Note> notes)
    {
        var isJson = context.Format == OutputFormat.Json;
        context.Out.WriteLine(isJson ? JsonOutput.Text(writer => json.WriteTo(writer)) : Printable(text));
        if (!isJson) WriteNotes(notes);
    }

    private sealed record Contents(int Topics, int Partitions, int Groups, int Schemas, int Acls, int Quotas)
    {
        public JsonObject ToJson(string id, long copiedBytes, IEnumerable<Note> notes) => new()
        {
            ["backup"] = id,
            ["topics"] = Topics,
            ["partitions"] = Partitions,
            ["groups"] = Groups,
            ["schemas"] = Schemas,
            ["acls"] = Acls,
            ["quotas"] = Quotas,
            ["notes"] = new JsonArray([.. notes.Select(note => new JsonObject { ["kind"] = note.Kind, ["message"] = note.Message })]),
            ["copiedBytes"] = copiedBytes,
        };

        public override string ToString() => string.Join(", ", Count(Topics, "topic"), Count(Partitions, "partition"),
            Count(Groups, "group"), Count(Schemas, "schema"), Count(Acls, "ACL"), Count(Quotas, "quota"));
    }
}
