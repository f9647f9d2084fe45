namespace Ottla.Simulator.Runs.Faults;

/// <summary>What can go wrong, as `--faults` names it; <see cref="Nemesis"/> leads to what each does.</summary>
internal enum FaultKind
{
    Kill,
    Stop,
    Freeze,
    Clock,
    Election,
    Power,
    Blackout,
    Roll,
    FullDisk,
    SlowDisk,
    FailedDirectory,
    TurnedDirectories,
    RottenFiles,
    RottenRecords,
    BrokenDisk,
    EmptyDisk,
    OlderDisk,
    Isolation,
    OneWay,
    Ring,
    SlowWay,
    Withering,
    Deposition,
    Silence,
    Reset,
    Estrangement,
}
