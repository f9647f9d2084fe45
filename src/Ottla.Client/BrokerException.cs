using Ottla.Client.Producing.Transactions;
using Ottla.Network.Links;
using Ottla.Protocol.Primitives;
using Ottla.Security.Sasl;

namespace Ottla.Client;

/// <summary>A request to the cluster has failed.</summary>
/// <remarks>
/// If a broker did not respond, the code is <see cref="ErrorCode.NetworkException"/> or
/// <see cref="ErrorCode.RequestTimedOut"/>.
/// </remarks>
public sealed class BrokerException : Exception
{
    /// <summary>Creates an exception for an error code. The default message is the code's name.</summary>
    public BrokerException(ErrorCode code, string? message = null, Exception? cause = null)
        : base(string.IsNullOrEmpty(message) ? code.ProtocolName() : message, cause) =>
        (Code, InTransaction) = (code, code.ToTransactionFault());

    internal BrokerException(LinkError error)
        : this(CodeOf(error), error.Text, error.Cause) => Failure = error.Failure;

    /// <summary>The error code in Kafka's protocol.</summary>
    public ErrorCode Code { get; }

    /// <summary>The name of the error in Kafka's protocol, such as <c>TOPIC_ALREADY_EXISTS</c>.</summary>
    public string ErrorName => Code.ProtocolName();

    /// <summary>Whether the same call may succeed later. The client has already retried it until its timeout.</summary>
    public bool IsRetriable => Code.IsRetriable();

    /// <summary>How to continue if the error occurred in a transaction.</summary>
    public TransactionFault InTransaction { get; internal set; }

    internal bool IsTooLarge => Code is ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge;

    /// <summary>How the connection failed; null if the broker responded.</summary>
    internal LinkFailure? Failure { get; }

    /// <summary>What the request needs and the broker is too old for; null for any other error.</summary>
    internal KafkaFeature? MissingFeature { get; init; }

    /// <summary>Throws unless the code is <see cref="ErrorCode.None"/>.</summary>
    public static void ThrowIf(ErrorCode code, string? message = null)
    {
        if (code != ErrorCode.None)
            throw new BrokerException(code, message);
    }

    private static ErrorCode CodeOf(LinkError error) =>
        error.Failure switch
        {
            LinkFailure.TimedOut => ErrorCode.RequestTimedOut,
            LinkFailure.UnsupportedVersion or LinkFailure.OtherProtocol => ErrorCode.UnsupportedVersion,
            LinkFailure.Authentication when error.Cause is SaslException { IsRetriable: true } =>
                ErrorCode.NetworkException,
            LinkFailure.Authentication => ErrorCode.SaslAuthenticationFailed,

            // The protocol has no code for a TLS failure. This code is not retriable, because a retry would fail again.
            LinkFailure.Tls => ErrorCode.InvalidConfig,
            _ => ErrorCode.NetworkException,
        };
}
