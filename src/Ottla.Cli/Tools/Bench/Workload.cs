namespace Ottla.Cli.Tools.Bench;

/// <summary>The load of one run on one topic, in the terms of the OpenMessaging benchmark.</summary>
/// <param name="Name">The preset that it started from.</param>
/// <param name="Partitions">The topic's partition count.</param>
/// <param name="RecordBytes">The size of a value.</param>
/// <param name="Rate">Records per second of all producers together; 0 for as many as the cluster acknowledges.</param>
internal sealed record Workload(string Name, int Partitions, int RecordBytes, int Rate)
{
    public static IReadOnlyList<Workload> Presets { get; } =
    [
        new("standard", Partitions: 16, RecordBytes: 1024, Rate: 10_000),
        new("one-partition", Partitions: 1, RecordBytes: 1024, Rate: 1_000),
        new("many-partitions", Partitions: 100, RecordBytes: 1024, Rate: 10_000) { Producers = 4 },
        new("small-records", Partitions: 16, RecordBytes: 100, Rate: 50_000),
        new("fan-out", Partitions: 16, RecordBytes: 1024, Rate: 5_000) { ConsumerCount = 4 },
        new("max-rate", Partitions: 16, RecordBytes: 1024, Rate: 0),
        new("fsync", Partitions: 16, RecordBytes: 1024, Rate: 0)
        {
            Producers = 64,
            InFlightPerProducer = 1,
            ConsumerCount = 0,
            FlushesEachRecord = true,
        },
    ];

    /// <summary>The number of producers, each with its own connections.</summary>
    public int Producers { get; init; } = 1;

    /// <summary>Consumers that each read every record.</summary>
    public int ConsumerCount { get; init; } = 1;

    /// <summary>Without a rate, the unacknowledged records of each producer.</summary>
    public int InFlightPerProducer { get; init; } = 10_000;

    /// <summary>The topic has `flush.messages=1`.</summary>
    public bool FlushesEachRecord { get; init; }

    public override string ToString() =>
        FormattableString.Invariant(
            $"{Name}: {(Rate == 0 ? "highest rate" : $"{Rate:N0} records/s")}, {RecordBytes:N0} bytes, partitions {Partitions}, producers {Producers}, subscriptions {ConsumerCount}"
        );
}
