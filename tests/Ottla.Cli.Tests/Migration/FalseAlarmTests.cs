using Ottla.TestSupport.Nodes;

namespace Ottla.Cli.Tests.Migration;

public sealed class FalseAlarmTests
{
    private const string Secured = """
        authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
        config.providers=env
        config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider

        """;

    private const string ClientListener = """
        listeners=PLAINTEXT://127.0.0.1:1,CLIENT://127.0.0.1:2,CONTROLLER://127.0.0.1:9
        listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENT:
        """;

    [Theory]
    [InlineData("cruise.control.metrics.reporter.sasl.jaas.config")]
    [InlineData("confluent.metrics.reporter.ssl.truststore.location")]
    [InlineData("rlmm.config.remote.log.metadata.common.client.sasl.jaas.config")]
    [InlineData("sasl.mechanism")]
    [InlineData("sasl.server.authn.async.enable")]
    [InlineData("ssl.keystore.filename")]
    [InlineData("ldap.java.naming.security.credentials")]
    public async Task An_add_ons_config_is_no_blocker_and_its_value_is_not_printed(string name)
    {
        var result = await Check($"{Secured}{name}=hunter;");

        Assert.Empty(result.Blockers);
        Assert.DoesNotContain("hunter", result.Output);
    }

    [Theory]
    [InlineData("ssl.key.password=${env:UNSET:-hunter}")]
    [InlineData("ldap.cred=a${hunter:b}")]
    [InlineData("vendor.secret.file=hunter\u00e9")]
    [InlineData("compression.type=producer\\\nldap.java.naming.security.credentials=hunter;")]
    public async Task A_mistyped_line_is_reported_without_its_secret(string line)
    {
        var result = await Check(Secured + line);

        Assert.Contains(line.Split('=')[0], result.Output);
        Assert.DoesNotContain("hunter", result.Output);
    }

    [Theory]
    [InlineData("ssl.require.client.auth")]
    [InlineData("ssl.protocols")]
    [InlineData("ssl.ciphers")]
    [InlineData("sasl.oauthbearer.audience")]
    [InlineData("ottla.sasl.allowed.groups")]
    [InlineData("ssl.client.authentication")]
    [InlineData("ssl.clientAuth")]
    [InlineData("ssl.auth.client")]
    [InlineData("authorizer.class")]
    [InlineData("super.user")]
    [InlineData("listeners.name.client.ssl.client.auth")]
    [InlineData("listener.name.client.plain.jaas.config")]
    [InlineData("listener.name.client.oauthbearer.sasl.oauthbearer.expected.audiance")]
    [InlineData("ottla.sasl.oauthbearer.allowed.group")]
    [InlineData("ottla.console.enabled")]
    public async Task A_misspelled_security_setting_is_a_blocker(string name) =>
        Assert.StartsWith(name, Assert.Single((await Check($"{Secured}{name}=x")).Blockers).Text);

    [Theory]
    [InlineData("ssl.key.password", "KAFKA_SSL_KEY_PASSWORD", "x")]
    [InlineData("ssl.key.password", "KAFKA_SSL_KEY_PASSWD", "x")]
    [InlineData("sasl.jaas.config", "KAFKA_LISTENER_NAME_SASL_SSL_PLAIN_SASL_JAAS_CONFIG", "x")]
    [InlineData("node.id", "KAFKA_BROKER_ID", "1")]
    [InlineData("log.dirs", "KAFKA_LOG_DIR", "/data")]
    public async Task A_variable_that_the_file_refers_to_is_not_reported(string name, string variable, string value)
    {
        var result = await Check($"{Secured}{name}=${{env:{variable}}}", (variable, value));

        Assert.Empty(result.Blockers);
        Assert.DoesNotContain(variable, result.Output);
    }

    [Theory]
    [InlineData("broker.rack=zone-${env:KAFKA_BROKER_RACK}", "KAFKA_BROKER_RACK")]
    [InlineData("num.replica.fetchers=${env:KAFKA_NUM_PARTITIONS}", "KAFKA_NUM_PARTITIONS")]
    public async Task A_referenced_variable_that_changes_a_value_is_to_be_renamed(string line, string variable) =>
        Assert.Contains(
            "a name without KAFKA_",
            (await Check(Secured + line, (variable, "7"))).Of("variable-overrides").Text
        );

    [Fact]
    public async Task An_unsupported_provider_is_one_blocker_and_hides_no_other()
    {
        var result = await Check(
            ClientListener
                + """
                SSL
                config.providers=vault
                config.providers.vault.class=com.example.Secrets
                ssl.keystore.key=${vault:key}
                ssl.keystore.certificate.chain=${vault:chain}
                ssl.truststore.location=${vault:path}
                num.partitions=${vault:count}
                log.cleaner.threads=0
                """
        );

        Assert.Equal(
            ["config.providers.vault.class", "log.cleaner.threads"],
            result.Blockers.Select(blocker => blocker.Text.Split('=')[0])
        );
        Assert.Contains("ssl.keystore.key", result.Of("not-checked").Text);
    }

    [Theory]
    [InlineData("security.providers=", false)]
    [InlineData("confluent.balancer.enable=false\nconfluent.balancer.topic.replication.factor=1", false)]
    [InlineData("confluent.support.metrics.enable=false\nconfluent.support.customer.id=anonymous", false)]
    [InlineData("confluent.metrics.reporter.topic.replicas=1", false)]
    [InlineData("confluent.tier.enable=false\nconfluent.tier.feature=true", true)]
    public async Task A_feature_is_reported_only_if_it_is_on(string lines, bool isOn) =>
        Assert.Equal(isOn, (await Check(lines)).Findings.Exists(finding => finding.Rule == "vendor-feature"));

    [Fact]
    public async Task A_sample_without_records_is_not_reported_as_a_pass()
    {
        var node = new CheckedNode();
        await using var running = await node.Start();
        using var client = await running.Connect();
        await client.CreateTopic("empty");

        var result = await node.Check("", "--bootstrap-server", $"127.0.0.1:{running.Port}");

        Assert.DoesNotContain(result.Findings, finding => finding.Rule == "old-message-format");
        Assert.Contains("the sample has no records", result.Of("not-checked").Text);
    }

    [Theory]
    [InlineData("oauth.jwks.endpoint.uri=\"http://127.0.0.1:1\"", 0)]
    [InlineData("oauth.introspection.endpoint.uri=\"http://127.0.0.1:1\" oauth.custom.claim.check=\"@.a\"", 2)]
    public async Task Strimzis_classes_have_one_blocker_for_each_unsupported_option(string options, int blockers)
    {
        var result = await Check(
            ClientListener
                + $"""
                SASL_PLAINTEXT
                sasl.enabled.mechanisms=OAUTHBEARER
                principal.builder.class=io.strimzi.kafka.oauth.server.OAuthKafkaPrincipalBuilder
                listener.name.client.oauthbearer.sasl.server.callback.handler.class=\
                  io.strimzi.kafka.oauth.server.JaasServerOauthValidatorCallbackHandler
                listener.name.client.oauthbearer.sasl.jaas.config=\
                  org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required \
                  oauth.valid.issuer.uri="idp" oauth.valid.token.type="access" {options};
                """
        );

        Assert.Equal(blockers, result.Blockers.Count());
        Assert.Contains("oauth.valid.token.type has no effect", result.Of("start-warning").Text);
    }

    private static async Task<CheckResult> Check(string properties, params (string Name, string Value)[] variables)
    {
        var node = await CheckedNode.Stopped();
        foreach (var (name, value) in variables)
            node.Variables[name] = value;
        return await node.Check(properties);
    }
}
