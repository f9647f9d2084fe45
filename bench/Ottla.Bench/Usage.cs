namespace Ottla.Bench;

/// <summary>The list of benchmarks. The comment of each one's class gives its method.</summary>
internal static class Usage
{
    public const string Text = """
        usage: dotnet run -c Release --project bench/Ottla.Bench -- BENCHMARK

        OTTLA is the published executable. PROGRAM is that, or the folder of an Apache Kafka.
        Each benchmark prints its results. Run it on an idle Linux machine.

        These start their own nodes:
          compare KAFKA_HOME OTTLA [ROUNDS [MINUTES [PRODUCTION_ROUNDS]]]
                                      the comparison of docs/performance.md, a long run, and keys and zones; 0 skips a part
          large-node PROGRAM [SIZE [SECONDS]]       write delays, CPU and RSS of a node with much state
          many-brokers PROGRAM [BROKERS [SECONDS]]  idle CPU and elections of many brokers
          cores PROGRAM CORES [WORKLOAD...]         requests per second on emulated cores; needs a C compiler and glibc
          pauses OTTLA [WORKLOAD...]  the garbage collector's share of the same workloads
          skewed PROGRAM              Ottla.Client and Confluent.Kafka under a skewed load
          console WORK OTTLA          the console's start, pages, filter or live; pages needs Chromium
          mirror OTTLA                the CPU of a mirror and of a new follower, and a mirror's lag
          backup OTTLA                the rate and the memory of a backup and a restore
          backup-growth OTTLA         backups with ten times the runs, groups or partitions
          records OTTLA               searches and a copy beside kcat; needs kcat and jq
          registry OTTLA              the start and the latency of a large schema registry
          tiered OTTLA                reading remote segments, beside Kafka
          counts OTTLA                system calls, wake-ups and allocations for each replicated batch; needs strace
          instructions OTTLA FOLDER   instructions for each replicated batch; needs valgrind

        These use a running Ottla or Kafka, and PID is its process on this machine:
          broker WORK HOST:PORT PID   transactions, rebalance, groups, cleaning, isolation or wide-transaction, on one node
                                      with log.cleaner.backoff.ms=500 and group.initial.rebalance.delay.ms=1000;
                                      groups-again and wide-transaction-again, right after a restart that follows groups or
                                      wide-transaction-killed, which KILLS the process;
                                      group-growth, transaction-growth or segment-growth, for a job of ten times the size
          failover HOST:PORT NODE PID the time until NODE's partitions accept records again; KILLS the process
          client HOST:PORT RECORDS    the CPU of Ottla.Client and Confluent.Kafka for each record
          parallel HOST:PORT          64 parallel handlers on one partition

        These need no node:
          scrub                       the CPU of a scrub, and of the check of a cold read
          balance                     planning a rebalance of 100,000 partitions
          transfer FROM TO            a copy of a directory over loopback, as a baseline for a follower
          --filter '*'                checksums, codecs, batch validation, append, index lookup and fetch
        """;
}
