using Ottla.Client;
using Ottla.Protocol.Primitives;
using Ottla.Security.Tls;

namespace Ottla.Cli.Tools.Warnings;

/// <summary>
/// Formats cluster errors as Apache Kafka's tools do, with the Java exception class and message that scripts search
/// for.
/// </summary>
internal static class Failures
{
    private const string Package = "org.apache.kafka.common.errors.";

    public static string FormatWithExceptionName(BrokerException failed) =>
        failed.InnerException is TlsException
            ? $"{Package}SslAuthenticationException: {failed.Message}"
            : FormatWithExceptionName(failed.Code, ExplicitMessage(failed));

    public static string FormatWithExceptionName(ErrorCode code, string? message) =>
        $"{Package}{JavaExceptionName(code)}: {Message(code, message)}";

    /// <summary>
    /// The exit status of a tool that, like Kafka's, exits with 0 after an error. A cluster that is too old for the
    /// command is the exception, because nothing was done and no retry will help.
    /// </summary>
    public static int LenientStatus(BrokerException failed) => failed.Code == ErrorCode.UnsupportedVersion ? 1 : 0;

    public static string Message(BrokerException failed) => Message(failed.Code, ExplicitMessage(failed));

    /// <summary>The broker's message, or the default message of the error code.</summary>
    public static string Message(ErrorCode code, string? message) =>
        string.IsNullOrEmpty(message) ? DefaultMessage(code) : message;

    private static string DefaultMessage(ErrorCode code) =>
        code switch
        {
            ErrorCode.GroupIdNotFound => "The group id does not exist.",
            ErrorCode.NonEmptyGroup => "The group is not empty.",
            ErrorCode.GroupSubscribedToTopic =>
                "Deleting offsets of a topic is forbidden while the consumer group is actively subscribed to it.",
            ErrorCode.OffsetOutOfRange =>
                "The requested offset is not within the range of offsets maintained by the server.",
            _ => code.UsualMessage() ?? code.ProtocolName(),
        };

    /// <summary>The Java exception class for an error code. Most follow from the error's name.</summary>
    private static string JavaExceptionName(ErrorCode code) =>
        code switch
        {
            ErrorCode.UnknownServerError => "UnknownServerException",
            ErrorCode.RequestTimedOut => "TimeoutException",
            ErrorCode.NonEmptyGroup => "GroupNotEmptyException",
            ErrorCode.InvalidConfig => "InvalidConfigurationException",
            ErrorCode.TopicAlreadyExists => "TopicExistsException",
            ErrorCode.CorruptMessage => "CorruptRecordException",
            ErrorCode.MessageTooLarge => "RecordTooLargeException",
            ErrorCode.KafkaStorageError => "KafkaStorageException",
            ErrorCode.InvalidTopicException or ErrorCode.NetworkException => code.ToString(),
            // A denial is an authorization error: TopicAuthorizationFailed becomes TopicAuthorizationException.
            _ when code.IsDenial() || code == ErrorCode.SaslAuthenticationFailed => code.ToString()
                .Replace("Failed", "Exception", StringComparison.Ordinal),
            _ => $"{code}Exception",
        };

    /// <summary>Returns null if the message is only the name of the error code.</summary>
    private static string? ExplicitMessage(BrokerException failed) =>
        failed.Message == failed.Code.ProtocolName() ? null : failed.Message;
}
