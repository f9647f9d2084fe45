namespace Ottla.Broker.Cluster.Health;

/// <summary>How strong the evidence against a node or a disk is. The numbers are sent in heartbeats.</summary>
internal enum HealthLevel : byte
{
    Healthy = 0,

    /// <summary>Not enough to act on, but enough to doubt that another node is the only one with a problem.</summary>
    Suspect = 1,

    Sick = 2,
}
