namespace Ottla.Configuration.Sources;

/// <summary>Which config an environment variable sets, by the rules of Kafka's official container image.</summary>
/// <remarks>
/// `KAFKA_ADVERTISED_LISTENERS` and Bitnami's `KAFKA_CFG_ADVERTISED_LISTENERS` both set `advertised.listeners`. `__`
/// maps to `_`, and `___` to `-`. `OTTLA_HTTP_LISTENER` sets `ottla.http.listener`. Variables for startup scripts, the
/// JVM or log4j are not configs (see <see cref="Containers.ContainerVariables"/>).
/// </remarks>
internal static class EnvironmentNames
{
    private const string KafkaPrefix = "KAFKA_";
    private const string BitnamiPrefix = "KAFKA_CFG_";
    private const string OttlaPrefix = "OTTLA_";

    /// <summary>Null when the variable sets no config.</summary>
    public static string? ToConfig(string variable)
    {
        // Compose files for ZooKeeper mode set this variable. Ottla does not use ZooKeeper, and ignores it.
        if (variable == "KAFKA_CFG_ZOOKEEPER_CONNECT")
            return null;

        // These are options of the command-line tools.
        if (variable is "OTTLA_BOOTSTRAP_SERVER" or "OTTLA_COMMAND_CONFIG")
            return null;

        if (variable.StartsWith(BitnamiPrefix, StringComparison.Ordinal) && variable.Length > BitnamiPrefix.Length)
            return RestoreListenerName(Translate(variable.AsSpan(BitnamiPrefix.Length)));
        if (variable.StartsWith(KafkaPrefix, StringComparison.Ordinal))
            return variable.Length == KafkaPrefix.Length || IsScriptVariable(variable)
                ? null
                : Translate(variable.AsSpan(KafkaPrefix.Length));
        if (variable.StartsWith(OttlaPrefix, StringComparison.Ordinal) && variable.Length > OttlaPrefix.Length)
            return "ottla." + Translate(variable.AsSpan(OttlaPrefix.Length));
        return null;
    }

    /// <summary>Whether container images use the variable to set up TLS or SASL.</summary>
    internal static bool IsContainerSecurity(string variable) =>
        variable.StartsWith("KAFKA_TLS_", StringComparison.Ordinal)
        || variable
            is "KAFKA_SSL_KEYSTORE_FILENAME"
                or "KAFKA_SSL_TRUSTSTORE_FILENAME"
                or "KAFKA_CERTIFICATE_PASSWORD"
                or "KAFKA_CLIENT_LISTENER_NAME"
                or "KAFKA_SSL_KEYSTORE_CREDENTIALS"
                or "KAFKA_SSL_KEY_CREDENTIALS"
                or "KAFKA_SSL_TRUSTSTORE_CREDENTIALS"
                or "KAFKA_CLIENT_USERS"
                or "KAFKA_CLIENT_PASSWORDS"
                or "KAFKA_INTER_BROKER_USER"
                or "KAFKA_INTER_BROKER_PASSWORD"
                or "KAFKA_CONTROLLER_USER"
                or "KAFKA_CONTROLLER_PASSWORD";

    // The official image's exclusion list, which includes the misspelled KAFKA_HEAP_OPT, and the variables of Kafka's
    // startup scripts.
    private static bool IsScriptVariable(string variable) =>
        IsContainerSecurity(variable)
        || variable
            is "KAFKA_VERSION"
                or "KAFKA_HEAP_OPT"
                or "KAFKA_HEAP_OPTS"
                or "KAFKA_OPTS"
                or "KAFKA_JVM_PERFORMANCE_OPTS"
                or "KAFKA_GC_LOG_OPTS"
                or "KAFKA_JMX_OPTS"
                or "KAFKA_JMX_PORT"
                or "KAFKA_JMX_HOSTNAME"
                or "KAFKA_LOG4J_OPTS"
                or "KAFKA_LOG4J_CMD_OPTS"
                or "KAFKA_LOG4J_ROOT_LOGLEVEL"
                or "KAFKA_LOG4J_LOGGERS"
                or "KAFKA_TOOLS_LOG4J_LOGLEVEL"
                or "KAFKA_DEBUG"
                or "KAFKA_HOME"
                or "KAFKA_CLUSTER_ID"
                or "KAFKA_RELEASE"
                or "KAFKA_SCALA_VERSION"
                or "KAFKA_KRAFT_CLUSTER_ID"
                or "KAFKA_ENABLE_KRAFT"
                or "KAFKA_INITIAL_CONTROLLERS"
                or "KAFKA_SKIP_KRAFT_STORAGE_INIT"
                or "KAFKA_ZOOKEEPER_CONNECT"
                or "KAFKA_MOUNTED_CONF_DIR";

    /// <summary>
    /// Restores the listener names SASL_SSL and SASL_PLAINTEXT. Bitnami's variables write them with a single
    /// underscore, which <see cref="Translate"/> has turned into a dot.
    /// </summary>
    private static string RestoreListenerName(string config)
    {
        if (config.Split('.', 5) is not ["listener", "name", "sasl", var protocol, var rest])
            return config;
        if (protocol is not ("ssl" or "plaintext"))
            return config;

        // listener.name.sasl.ssl.REST may also be the config ssl.REST of a listener named SASL. The listener is
        // SASL_SSL only if REST is a complete config name, which is recognized by one of these words.
        var restIsConfigName = rest.Split('.').Any(static word => word is "ssl" or "sasl" or "max" or "num");
        return restIsConfigName || protocol == "plaintext" ? $"listener.name.sasl_{protocol}.{rest}" : config;
    }

    /// <summary>
    /// Converts a variable name to lower case, and maps one, two or three separators in a row to `.`, `_` or `-`.
    /// </summary>
    private static string Translate(ReadOnlySpan<char> text)
    {
        var name = new System.Text.StringBuilder(text.Length);
        for (var at = 0; at < text.Length; )
        {
            var separatorCount = 0;
            while (at + separatorCount < text.Length && separatorCount < 3 && text[at + separatorCount] is ('_' or '.'))
                separatorCount++;
            if (separatorCount == 0)
                name.Append(char.ToLowerInvariant(text[at++]));
            else
            {
                name.Append(
                    separatorCount switch
                    {
                        1 => '.',
                        2 => '_',
                        _ => '-',
                    }
                );
                at += separatorCount;
            }
        }

        return name.ToString();
    }
}
