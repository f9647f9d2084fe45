using System.Runtime.InteropServices;
using Confluent.Kafka;
using Ottla.Histories.Checkers;

namespace Ottla.Chaos.ExternalClients;

/// <summary>
/// librdkafka in this process, through Confluent.Kafka. Both clients are polled without blocking, so their callbacks
/// run on the pool's thread.
/// </summary>
internal sealed class LibrdkafkaClient(
    ChaosEnvironment environment,
    History history,
    string topic,
    int partitions,
    string folder
) : ExternalClient("librdkafka", environment, history, topic)
{
    private const int PauseMsMax = 200;

    /// <summary>The default of the Java producer and of ours.</summary>
    private const int DeliveryTimeoutMs = 120_000;

    private int _inFlight;

    /// <summary>
    /// Prefers the package's build that needs no libsasl2.so.3. Debian lacks that library, so the default build fails
    /// to load there, and .NET would fall back to an old system library if librdkafka-dev is installed.
    /// </summary>
    public static void UsePackagedLibrary() =>
        NativeLibrary.SetDllImportResolver(typeof(Library).Assembly, static (name, assembly, paths) =>
            name == "librdkafka" && NativeLibrary.TryLoad("centos8-librdkafka", assembly, paths, out var library)
                ? library
                : 0
        );

    protected override async Task Write()
    {
        var config = new ProducerConfig
        {
            BootstrapServers = BootstrapServers,
            EnableIdempotence = true,
            EnableBackgroundPoll = false,
            MessageTimeoutMs = DeliveryTimeoutMs,
        };
        var producer = new ProducerBuilder<Null, string>(config)
            .SetLogHandler(static (_, _) => { })
            .SetErrorHandler((_, error) => Heard(error))
            .Build();
        for (var number = 0; IsToWrite || (_inFlight > 0 && !World.Ended.IsCompleted); number++)
        {
            if (IsToWrite)
            {
                _inFlight++;
                producer.Produce(
                    new TopicPartition(Topic, number % partitions),
                    new Message<Null, string> { Value = $"{Name}/{number}" },
                    Delivered
                );
            }

            await World.Delay(World.Random.Next(PauseMsMax)).ConfigureAwait(false);
            producer.Poll(TimeSpan.Zero);
        }

        await Close(producer).ConfigureAwait(false);
    }

    protected override async Task Read()
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = BootstrapServers,
            GroupId = Group,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            CheckCrcs = true,
            Debug = "consumer,cgrp",
            GroupProtocol = World.ChoosesClassicProtocol() ? GroupProtocol.Classic : GroupProtocol.Consumer,
        };
        // This log helps to investigate a violation. librdkafka's own threads write to it.
        using var log = TextWriter.Synchronized(File.CreateText(Path.Combine(folder, "librdkafka-consumer.log")));
        var consumer = new ConsumerBuilder<Ignore, string>(config)
            .SetLogHandler((_, line) => log.WriteLine($"{World.Now.TotalSeconds, 9:0.000} {line.Message}"))
            .SetErrorHandler((_, error) => Heard(error))
            .Build();
        consumer.Subscribe(Topic);
        while (IsToRead)
        {
            try
            {
                while (consumer.Consume(TimeSpan.Zero) is { } record)
                    Received(record.Partition, record.Offset, record.Message.Value);
            }
            catch (ConsumeException refused)
            {
                Heard(refused.Error);
            }

            await World.Delay(PauseMsMax).ConfigureAwait(false);
        }

        await Close(consumer).ConfigureAwait(false);
    }

    /// <summary>
    /// Uses a dedicated thread, because closing waits for proxied connections, which need the pool's thread.
    /// </summary>
    private static Task Close(IDisposable client) =>
        Task.Factory.StartNew(
            client.Dispose,
            CancellationToken.None,
            TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
            TaskScheduler.Default
        );

    private void Delivered(DeliveryReport<Null, string> report)
    {
        _inFlight--;
        // A batch without a successful response counts as written once a later one is, but its offset is unknown.
        if (report.Error.IsError)
            Unknown(report.Message.Value, report.Error.Reason);
        else if (report.Offset.IsSpecial)
            AcknowledgedWithoutOffset(report.Partition, report.Message.Value);
        else
            Acknowledged(report.Partition, report.Offset, report.Message.Value);
    }

    private void Heard(Error error)
    {
        if (error.IsFatal)
            World.ReportViolation($"{Name} can't go on: {error.Reason}");
        else
            World.AddToTrace("says", Name, error.Reason);
    }
}
