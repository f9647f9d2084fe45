namespace Ottla.Runtime.Network;

/// <summary>What one connection holds of a <see cref="ConnectionBudget"/>, whose lock guards its state.</summary>
internal sealed class ConnectionLease : IDisposable
{
    private readonly ConnectionBudget _budget;

    internal ConnectionLease(ConnectionBudget budget, IByteStream connection, long amount) =>
        (_budget, Connection, Address, Amount) = (budget, connection, connection.RemoteHost, amount);

    internal IByteStream Connection { get; }

    internal string Address { get; }

    internal long Amount { get; }

    /// <summary>Null while the lease is protected, and after its release.</summary>
    internal LinkedListNode<ConnectionLease>? Position { get; set; }

    internal long LastUsed { get; set; }

    internal bool IsReleased { get; set; }

    /// <summary>Keeps the connection from being closed for another one, until <see cref="MarkUsed"/>.</summary>
    public void Protect() => _budget.SetProtected(this, true);

    /// <summary>Makes the connection the last of its address to be closed for another one.</summary>
    public void MarkUsed() => _budget.SetProtected(this, false);

    public void Dispose() => _budget.Release(this);
}
