namespace Ottla.Histories.Checkers;

/// <summary>
/// Verifies one partition after the faults have ended: its replicas agree, and each acknowledged record exists once, at
/// its offset and in order.
/// </summary>
internal static class RecordChecker
{
    /// <summary>Returns the violation, or null.</summary>
    public static string? Verify(
        IReadOnlyList<StoredLog> replicas,
        IReadOnlyList<(long Offset, string Value)> acknowledged
    )
    {
        return CompareBatches(replicas)
            ?? replicas
                .Select(replica => CheckAcknowledged(replica, acknowledged))
                .FirstOrDefault(violation => violation is not null);
    }

    /// <summary>Describes an acknowledged value that the replica has at no offset, or returns null.</summary>
    public static string? FindMissing(StoredLog replica, IEnumerable<string> acknowledged) =>
        acknowledged
            .Where(value => !replica.Records.Any(record => record.Value == value))
            .Select(value => $"{value} was acknowledged and is not on {replica.Where}")
            .FirstOrDefault();

    /// <summary>Log matching: all replicas have the same batches with the same leader epochs.</summary>
    public static string? CompareBatches(IReadOnlyList<StoredLog> replicas)
    {
        var model = replicas[0];
        foreach (var other in replicas.Skip(1))
        {
            foreach (var (offset, batch) in model.Batches)
            {
                if (!other.Batches.TryGetValue(offset, out var found))
                    return $"{model.Where} has a batch at offset {offset} that {other.Where} lacks";
                if (found != batch)
                    return $"at offset {offset} {model.Where} has {batch} and {other.Where} has {found}";
            }

            if (other.End != model.End)
                return $"{model.Where} ends at {model.End} and {other.Where} at {other.End}";
        }

        return null;
    }

    /// <summary>
    /// For topics with compaction or retention, whose replicas remove records at different times. The offsets that they
    /// share must have the same values.
    /// </summary>
    public static string? CompareSharedOffsets(IReadOnlyList<StoredLog> replicas)
    {
        var model = replicas[0].Records.ToDictionary(record => record.Offset, record => record.Value);
        foreach (var other in replicas.Skip(1))
        {
            foreach (var record in other.Records)
            {
                if (model.TryGetValue(record.Offset, out var found) && found != record.Value)
                    return $"at offset {record.Offset} {replicas[0].Where} has a different record than {other.Where}";
            }
        }

        return null;
    }

    private static string? CheckAcknowledged(StoredLog replica, IReadOnlyList<(long Offset, string Value)> acknowledged)
    {
        var byOffset = replica.Records.ToDictionary(record => record.Offset, record => record.Value);
        foreach (var (offset, value) in acknowledged)
        {
            if (!byOffset.TryGetValue(offset, out var found))
                return $"{value} was acknowledged at offset {offset} and is not on {replica.Where}";
            if (found != value)
                return $"{value} was acknowledged at offset {offset}, where {replica.Where} has {found}";
        }

        return OnceAndInOrder(replica);
    }

    /// <summary>
    /// Values are `WRITER/NUMBER`, or `WRITER.NUMBER` from Kafka's verifiable producer; an idempotent writer's numbers
    /// only rise.
    /// </summary>
    private static string? OnceAndInOrder(StoredLog replica)
    {
        var last = new Dictionary<string, int>();
        foreach (var record in replica.Records)
        {
            var cut = record.Value.AsSpan().LastIndexOfAny('/', '.');
            if (cut < 0 || !int.TryParse(record.Value.AsSpan(cut + 1), out var number))
                return $"{replica.Where} has {record.Value} at offset {record.Offset}, which no producer wrote there";
            var writer = record.Value[..cut];
            if (last.TryGetValue(writer, out var before) && number <= before)
                return $"{replica.Where} has {record.Value} at offset {record.Offset} after {writer}/{before}";
            last[writer] = number;
        }

        return null;
    }
}
