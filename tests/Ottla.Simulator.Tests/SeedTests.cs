namespace Ottla.Simulator.Tests;

/// <summary>Simulates whole clusters with a few seeds.</summary>
public sealed class SeedTests
{
    [Fact, Long]
    public async Task The_trace_depends_only_on_the_seed_within_and_across_processes()
    {
        var runs = (await SimulatorProgram.Run("--seeds", "7..7", "--seconds", "10", "--times", "2")).Runs.ToList();
        var others = (await SimulatorProgram.Run("--seeds", "7..8", "--seconds", "10")).Runs.ToList();
        Assert.Equal(2, runs.Count);
        Assert.Equal(runs[0], runs[1]);
        Assert.Equal(runs[0], others[0]);
        Assert.NotEqual(runs[0], others[1]);
    }

    [Fact, Long]
    public async Task A_run_with_sasl_and_acls_has_no_violations_and_is_deterministic()
    {
        var program = await SimulatorProgram.Run("--seeds", "14..14", "--seconds", "40", "--times", "2");
        Assert.True(program.ExitCode == 0, program.Output);
        var runs = program.Runs.ToList();
        Assert.Equal(2, runs.Count);
        Assert.Equal(runs[0], runs[1]);
    }

    [Fact, Long]
    public async Task The_trace_is_the_same_with_other_processors_in_another_time_zone_and_language()
    {
        string[] seeds = ["--seeds", "7..8", "--seconds", "20"];
        var small = await SimulatorProgram.Run(
            new()
            {
                ["DOTNET_PROCESSOR_COUNT"] = "1",
                ["TZ"] = "UTC",
                ["DOTNET_EnableAVX2"] = "0",
            },
            seeds
        );
        var large = await SimulatorProgram.Run(
            new()
            {
                ["DOTNET_PROCESSOR_COUNT"] = "128",
                ["TZ"] = "Asia/Kathmandu",
                ["LC_ALL"] = "tr_TR.UTF-8",
            },
            seeds
        );
        Assert.Equal(2, small.Runs.Count());
        Assert.Equal(small.Runs, large.Runs);
    }

    /// <summary>When the code changes, a seed keeps its kinds of faults but not their timing.</summary>
    /// <remarks>The seeds share one process, because JIT-compiling the broker takes longer than a run.</remarks>
    [Fact, Long]
    public async Task Regression_seeds_find_no_violations()
    {
        int[] seeds =
        [
            35,
            161,
            3031,
            3098,
            10250,
            10581,
            11637,
            42805,
            50081,
            51781,
            53798,
            55139,
            58744,
            100182,
            110562,
            123567,
            136246,
            141254,
            143932,
            144533,
            146650,
            148217,
            303621,
            305424,
            311534,
            612864,
            703278,
            711948,
            91000195,
            91000941,
            419782673,
            419782874,
            419782908,
            542592327,
            655358377,
            655358670,
            821048985,
            821049008,
        ];
        var run = await SimulatorProgram.Run("--seeds", $"{seeds[0]}", "--also", string.Join(',', seeds[1..]));
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Equal(seeds.Length, run.Runs.Count());
    }

    [Fact, Long]
    public async Task A_share_group_loses_no_record_and_repeats_no_accepted_one()
    {
        var run = await SimulatorProgram.Run("--seeds", "2..5", "--seconds", "20", "--share-group");
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Equal(4, run.Runs.Count());
    }

    [Fact, Long]
    public async Task A_seek_while_a_fetch_is_connecting_does_not_end_the_consume_loop()
    {
        var run = await SimulatorProgram.Run("--seeds", "96900043", "--client");
        Assert.True(run.ExitCode == 0, run.Output);
    }

    [Fact, Long]
    public async Task A_replica_copies_a_gap_that_its_leader_has_compacted()
    {
        var run = await SimulatorProgram.Run("--seeds", "483835828", "--nodes", "5", "--recovery");
        Assert.True(run.ExitCode == 0, run.Output);
    }

    [Fact, Long]
    public async Task A_segment_that_all_replicas_have_lost_is_read_from_remote_storage()
    {
        var run = await SimulatorProgram.Run("--seeds", "419782651", "--nodes", "5", "--recovery");
        Assert.True(run.ExitCode == 0, run.Output);
    }

    [Fact, Long]
    public async Task The_simulated_clock_errors_do_not_make_dead_letters_invalid()
    {
        var run = await SimulatorProgram.Run("--seeds", "42234368", "--share-group");
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Single(run.Runs);
    }

    [Fact, Long]
    public async Task The_balancer_loses_no_record_and_completes_its_work_despite_faults()
    {
        var run = await SimulatorProgram.Run(
            "--seeds",
            "2..4",
            "--seconds",
            "20",
            "--nodes",
            "4",
            "--balancer",
            "--faults",
            "Kill,Stop,Freeze,Election,Isolation,Deposition"
        );
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Equal(3, run.Runs.Count());
    }

    /// <summary>
    /// In seed 701252544, all brokers recover from slow disks at once. In 701252686, a leader is cut off after only one
    /// of its followers has fetched a record.
    /// </summary>
    [Fact, Long]
    public async Task Only_sick_brokers_are_demoted_and_nothing_is_lost()
    {
        var run = await SimulatorProgram.Run(
            "--seeds",
            "2..10",
            "--also",
            "701252544,701252686",
            "--seconds",
            "20",
            "--health"
        );
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Equal(11, run.Runs.Count());
    }

    [Theory, Long]
    [InlineData(5, new string[0])]
    [InlineData(20, new[] { "--health" })]
    public async Task A_pause_and_a_second_fault_cost_no_more_with_demotions_than_without(int seeds, string[] options)
    {
        var run = await SimulatorProgram.Run(["--seeds", $"1..{seeds}", "--second-fault", .. options]);
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Equal(seeds, run.Runs.Count());
    }

    [Fact, Long]
    public async Task The_replicas_of_a_compacted_topic_agree_after_long_outages()
    {
        var run = await SimulatorProgram.Run("--seeds", "2..6", "--seconds", "20", "--compaction");
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Equal(5, run.Runs.Count());
    }

    [Fact, Long]
    public async Task Damaged_replicas_heal_and_no_healthy_log_is_called_damaged()
    {
        var run = await SimulatorProgram.Run(
            "--seeds",
            "2..5",
            "--also",
            "142",
            "--seconds",
            "40",
            "--damage",
            "--tiered",
            "--compaction"
        );
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Equal(5, run.Runs.Count());
    }

    [Theory, Long]
    [InlineData(6, new string[0])]
    [InlineData(3, new[] { "--health" })]
    [InlineData(2, new[] { "--plant", "NoHandovers" })]
    public async Task Every_partition_recovers_from_what_operators_do(int seeds, string[] options)
    {
        var run = await SimulatorProgram.Run(["--seeds", $"1..{seeds}", "--recovery", .. options]);
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Equal(seeds, run.Runs.Count());
    }

    [Fact, Long]
    public async Task A_mirror_loses_nothing_despite_faults_on_both_sides()
    {
        var run = await SimulatorProgram.Run("--seeds", "1..4", "--seconds", "20", "--mirror");
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Equal(4, run.Runs.Count());
    }

    [Fact, Long]
    public async Task No_registry_denies_an_acknowledged_schema_despite_faults()
    {
        var run = await SimulatorProgram.Run("--seeds", "2..3", "--seconds", "20", "--registry");
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Equal(2, run.Runs.Count());
    }

    /// <summary>
    /// These seeds found a producer snapshot that a power failure had torn, and objects of an abandoned upload. In the
    /// last one, a new consumer asks a former leader.
    /// </summary>
    [Fact, Long]
    public async Task A_faulty_object_store_loses_no_record_and_serves_no_wrong_one()
    {
        var run = await SimulatorProgram.Run("--seeds", "16", "--also", "3,82,302,42234339,701252728", "--tiered");
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Equal(6, run.Runs.Count());
    }

    [Fact, Long]
    public async Task Planned_moves_and_restarts_lose_no_acknowledged_record()
    {
        var run = await SimulatorProgram.Run("--seeds", "1..6", "--routine");
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Equal(6, run.Runs.Count());
    }

    [Fact]
    public async Task The_typed_client_neither_loses_nor_starves_a_record_and_its_runs_repeat()
    {
        var run = await SimulatorProgram.Run("--seeds", "1..2", "--seconds", "20", "--client", "--times", "2");
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Equal((4, 2), (run.Runs.Count(), run.Runs.Distinct().Count()));
        Assert.DoesNotMatch("(acknowledged|read|transactions|faults) 0 ", run.Output);
    }

    [Fact]
    public async Task Clusters_keep_their_guarantees_for_every_seed_tried()
    {
        var run = await SimulatorProgram.Run("--seeds", "1..5", "--seconds", "20");
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Equal(5, run.Runs.Count());
        Assert.DoesNotContain(run.Runs, line =>
            line.Contains("acknowledged 0 ", StringComparison.Ordinal)
            || line.Contains("transactions 0 ", StringComparison.Ordinal)
        );
    }
}
