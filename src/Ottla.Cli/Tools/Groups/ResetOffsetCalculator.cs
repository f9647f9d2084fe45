using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Client.Admin;
using Ottla.Protocol.Primitives;

namespace Ottla.Cli.Tools.Groups;

/// <summary>
/// Computes a group's new offsets for `--reset-offsets`. A scenario is the option that says where to reset to, such as
/// --to-earliest or --shift-by.
/// </summary>
/// <remarks>Explicit and shifted offsets are clamped to the partition's log.</remarks>
/// <param name="defaultsToEarliest">
/// Whether the default scenario is the earliest offset instead of the committed offset.
/// </param>
internal sealed class ResetOffsetCalculator(
    IResetOptions options,
    AdminClient admin,
    ParsedOptions parsed,
    CliContext context,
    bool defaultsToEarliest = false
)
{
    private const long LatestTimestamp = -1;
    private const long EarliestTimestamp = -2;

    private bool HasScenario =>
        new[]
        {
            options.ToOffset,
            options.ToEarliest,
            options.ToLatest,
            options.ShiftBy,
            options.ToDatetime,
            options.ByDuration,
            options.FromFile,
        }.Any(parsed.Has);

    /// <param name="topics">
    /// Topics with optional partitions (`orders:0,1`), or null for all partitions with committed offsets.
    /// </param>
    /// <param name="file">Offsets that override all other scenarios.</param>
    /// <param name="isInputTopic">
    /// Limits the committed topics that are reset when <paramref name="topics"/> is null.
    /// </param>
    public async Task<IReadOnlyDictionary<TopicPartition, Offset>> ComputeOffsets(
        string group,
        IReadOnlyList<string>? topics,
        OffsetCsv? file,
        Func<string, bool>? isInputTopic = null
    )
    {
        if (file is not null)
            return await ClampToLog(await file.GetValidatedOffsets(group, admin, context.Cancelled));
        var partitions = await SelectPartitions(group, topics);
        if (topics is null && isInputTopic is not null)
            partitions = [.. partitions.Where(p => isInputTopic(p.Topic))];
        if (parsed.Has(options.ToEarliest) || (defaultsToEarliest && !HasScenario))
            return await ListOffsets(partitions, EarliestTimestamp);
        if (parsed.Has(options.ToLatest))
            return await ListOffsets(partitions, LatestTimestamp);
        if (parsed.Long(options.ToOffset) is { } offset)
            return await ClampToLog(partitions.ToDictionary(p => p, _ => offset));
        if (parsed.Text(options.ToDatetime) is { } dateTime)
            return await OffsetsForTimestamp(partitions, JavaTime.ParseDateTime(dateTime).ToUnixTimeMilliseconds());
        if (parsed.Text(options.ByDuration) is { } duration)
        {
            var time = context.Time.GetUtcNow() - JavaTime.ParseDuration(duration);
            return await OffsetsForTimestamp(partitions, time.ToUnixTimeMilliseconds());
        }

        var committed = await admin.Groups.Offsets(group, context.Cancelled);
        if (parsed.Long(options.ShiftBy) is { } shift)
            return await ClampToLog(partitions.ToDictionary(p => p, p => ShiftCommittedOffset(p, committed, shift)));

        // The remaining scenario is --to-current: the committed offset, or the latest offset if there is none.
        var latest = await ListOffsets([.. partitions.Where(p => !committed.ContainsKey(p))], LatestTimestamp);
        return partitions.ToDictionary(
            p => p,
            p => committed.TryGetValue(p, out var committedOffset) ? committedOffset.Offset : latest[p]
        );
    }

    private static long ShiftCommittedOffset(
        TopicPartition partition,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> committed,
        long shift
    )
    {
        if (!committed.TryGetValue(partition, out var current))
            throw new ToolException(
                $"Cannot shift offset for partition {partition} since there is no current committed offset"
            );
        return AddSaturating(current.Offset.Value, shift);
    }

    /// <summary>Adds the shift, saturating instead of overflowing.</summary>
    private static long AddSaturating(long offset, long shift) =>
        shift > 0 && offset > long.MaxValue - shift ? long.MaxValue : offset + shift;

    private async Task<IReadOnlyList<TopicPartition>> SelectPartitions(string group, IReadOnlyList<string>? topics)
    {
        if (topics is null)
            return [.. (await admin.Groups.Offsets(group, context.Cancelled)).Keys];
        return await PartitionSelection.Resolve(admin, topics, context.Cancelled);
    }

    private Task<IReadOnlyDictionary<TopicPartition, Offset>> ListOffsets(
        IReadOnlyCollection<TopicPartition> partitions,
        long timestamp
    ) => LogOffsets.At(admin, partitions, timestamp, context.Cancelled);

    private async Task<IReadOnlyDictionary<TopicPartition, Offset>> OffsetsForTimestamp(
        IReadOnlyList<TopicPartition> partitions,
        long timestamp
    )
    {
        // A time before 1970 is raised to 0, because ListOffsets gives negative timestamps special meanings.
        var found = await ListOffsets(partitions, Math.Max(0, timestamp));
        // A negative offset means that no record is at or after the timestamp.
        var latest = await ListOffsets([.. partitions.Where(p => found[p].Value < 0)], LatestTimestamp);
        foreach (var partition in latest.Keys)
            context.Out.WriteLine(
                $"\nWarn: Partition {partition.Partition} from topic {partition.Topic} is empty. Falling back to latest known offset."
            );
        return partitions.ToDictionary(p => p, p => latest.TryGetValue(p, out var end) ? end : found[p]);
    }

    private async Task<IReadOnlyDictionary<TopicPartition, Offset>> ClampToLog(
        IReadOnlyDictionary<TopicPartition, long> requested
    )
    {
        var partitions = requested.Keys.ToList();
        var startOffsets = await ListOffsets(partitions, EarliestTimestamp);
        var endOffsets = await ListOffsets(partitions, LatestTimestamp);
        var offsets = new Dictionary<TopicPartition, Offset>();
        foreach (var (partition, offset) in requested)
        {
            var clamped = Math.Clamp(
                offset,
                startOffsets[partition].Value,
                Math.Max(startOffsets[partition].Value, endOffsets[partition].Value)
            );
            if (clamped != offset)
                context.Error.WriteLine(
                    $"ottla: offset {offset} is out of range for {partition}; the nearest valid offset is {clamped}"
                );
            offsets[partition] = new Offset(clamped);
        }

        return offsets;
    }
}
