using Ottla.Client.Connections;
using Ottla.Client.Producing.Transactions;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;

namespace Ottla.Client;

/// <summary>What was asked of the cluster could not be had: the code that the broker answered (or that says what went wrong on the way to
/// it).</summary>
/// <remarks><see cref="ErrorCode.NetworkException"/> and <see cref="ErrorCode.RequestTimedOut"/> also stand for a broker that did not
/// answer.</remarks>
public sealed class BrokerException : Exception
{
    /// <summary>An error by its code; without a message the code's name is it.</summary>
    public BrokerException(ErrorCode code, string? message = null, Exception? cause = null)
        : base(string.IsNullOrEmpty(message) ? code.ProtocolName() : message, cause) => (Code, InTransaction) = (code, code.InTransaction());

    internal BrokerException(LinkError error)
        : this(BrokerCalls.CodeOf(error.Failure), error.Text, error.Cause) => Failure = error.Failure;

    /// <summary>The protocol's code.</summary>
    public ErrorCode Code { get; }

    /// <summary>The name of the error in Kafka's protocol, such as `TOPIC_ALREADY_EXISTS`.</summary>
    public string ErrorName => Code.ProtocolName();

    /// <summary>Whether the same call may succeed later. The client has already retried it until its timeout.</summary>
    public bool IsRetriable => Code.IsRetriable();

    /// <summary>What is left to do where this came out of a transaction.</summary>
    public TransactionFault InTransaction { get; internal set; }

    /// <summary>What happened to the connection; null where the broker answered.</summary>
    internal LinkFailure? Failure { get; }

    /// <summary>Throws unless the code is <see cref="ErrorCode.None"/>.</summary>
    public static void ThrowIf(ErrorCode code, string? message = null)
    {
        if (code != ErrorCode.None) throw new BrokerException(code, message);
    }
}
