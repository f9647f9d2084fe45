namespace Ottla.Broker.Tests.Fetching;

/// <summary>Draws a client's minimum, limits and wait together with the sizes of batches and segments.</summary>
public sealed class SeededFetchTests
{
    private const int Rounds = 40;
    private const int BatchOverheadBytes = 100;
    private static readonly int[] Sizes = [200, 1_000, 3_000, 10_000, 30_000];

    [Fact]
    public async Task A_backlog_is_served_at_once_and_every_partition_advances_and_no_client_spins()
    {
        for (var seed = Seeds.First; seed < Seeds.First + 300; seed++)
            await new Run(seed).Execute();
    }

    private sealed class Run
    {
        private readonly int _seed;
        private readonly Random _random;
        private readonly FetchConfigs _configs;
        private readonly FetchingClient _client;
        private readonly int[] _roundsWithoutProgress;

        public Run(int seed)
        {
            _seed = seed;
            _random = new(seed);
            _configs = new()
            {
                Partitions = _random.Next(1, 5),
                SegmentBytes = 4 * DrawSize(),
                MinBytes = _random.Next(5) == 0 ? 1 : DrawSize(),
                PartitionMaxBytes = DrawSize(),
                MaxBytes = 2 * DrawSize(),
                WaitMs = _random.Next(1, 10_000),
                IsFollower = _random.Next(2) == 0,
                UsesSession = _random.Next(2) == 0,
            };
            _client = new(_configs);
            _roundsWithoutProgress = new int[_configs.Partitions];
        }

        public async Task Execute()
        {
            var hasTrickle = _random.Next(2) == 0;
            for (var round = 0; round < Rounds; round++)
            {
                if (_random.Next(5) == 0)
                    AppendBurst();
                var backlogs = _client.Readings.Select(reading => reading.BacklogBytes).ToArray();
                var mustWait = IsAllBelowMinimum(backlogs);

                var fetch = _client.Send();
                var hasWaited = !fetch.IsCompleted;
                Check(!hasWaited || !HasServableBacklog(backlogs), "a backlog has waited");
                Check(hasWaited || !mustWait, "the broker has not waited for the minimum");
                if (hasTrickle)
                    _client.Append(partition: 0, valueBytes: 1);
                if (hasWaited)
                    _client.Time.Advance(_configs.WaitMs);

                var before = _client.Readings.Select(reading => reading.ReceivedBytes).ToArray();
                var batchCounts = await _client.Receive(fetch);
                Check(hasWaited || batchCounts.Sum() > 0, "an empty response has come at once");
                CheckLimits([.. before.Select((bytes, i) => _client.Readings[i].ReceivedBytes - bytes)], batchCounts);
                CheckProgress(backlogs, batchCounts);
            }
        }

        /// <summary>Half of the sizes are round, so that a minimum often equals a limit.</summary>
        private int DrawSize()
        {
            var size = Sizes[_random.Next(Sizes.Length)];
            return _random.Next(2) == 0 ? size : size + _random.Next(size);
        }

        private void AppendBurst()
        {
            var valueBytes = Math.Min(DrawSize(), _configs.SegmentBytes) - BatchOverheadBytes;
            var batches = _random.Next(2) == 0 ? 1 : _random.Next(2, 12);
            _client.Append(_random.Next(_configs.Partitions), valueBytes, batches);
        }

        private bool HasServableBacklog(int[] backlogs)
        {
            var withinPartitionLimit = backlogs.Sum(bytes => Math.Min(bytes, _configs.PartitionMaxBytes));
            return Math.Min(withinPartitionLimit, _configs.MaxBytes) >= _configs.MinBytes;
        }

        /// <summary>Whether all unread records fit into one response that is below the minimum.</summary>
        private bool IsAllBelowMinimum(int[] backlogs) =>
            backlogs.Sum() < Math.Min(_configs.MinBytes, _configs.MaxBytes)
            && backlogs.Max() <= _configs.PartitionMaxBytes
            && _client.Readings.All(reading =>
                reading.Position >= reading.Partition.Log!.ActiveSegmentBaseOffset.Value
            );

        private void CheckLimits(long[] bytes, int[] batchCounts)
        {
            var aboveLimit = batchCounts.Where((_, i) => bytes[i] > _configs.PartitionMaxBytes).ToList();
            Check(aboveLimit is [] or [1], "more than one batch exceeds the partition's limit");
            Check(bytes.Sum() <= _configs.MaxBytes || batchCounts.Sum() == 1, "a response exceeds its limit");
        }

        /// <summary>Each other partition can come first once.</summary>
        private void CheckProgress(int[] backlogs, int[] batchCounts)
        {
            for (var partition = 0; partition < backlogs.Length; partition++)
            {
                var isStalled = backlogs[partition] > 0 && batchCounts[partition] == 0;
                _roundsWithoutProgress[partition] = isStalled ? _roundsWithoutProgress[partition] + 1 : 0;
                Check(_roundsWithoutProgress[partition] <= backlogs.Length, $"partition {partition} does not advance");
            }
        }

        private void Check(bool condition, string failure)
        {
            if (!condition)
                Assert.Fail($"Seed {_seed}: {failure}. {_configs}");
        }
    }
}
