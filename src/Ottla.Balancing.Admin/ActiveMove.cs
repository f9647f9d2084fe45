using Ottla.Balancing.Model;

namespace Ottla.Balancing.Admin;

/// <summary>A move that the cluster is carrying out.</summary>
/// <param name="CopiedBytes">Of <see cref="PartitionMove.BytesToCopy"/>.</param>
public sealed record ActiveMove(PartitionMove Move, long CopiedBytes);
