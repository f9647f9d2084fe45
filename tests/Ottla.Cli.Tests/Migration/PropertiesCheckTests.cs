namespace Ottla.Cli.Tests.Migration;

public sealed class PropertiesCheckTests
{
    private const string SaslListener = """
        listeners=CLIENT://127.0.0.1:1,CONTROLLER://127.0.0.1:9
        listener.security.protocol.map=CLIENT:SASL_SSL,CONTROLLER:PLAINTEXT
        inter.broker.listener.name=CLIENT
        sasl.mechanism.inter.broker.protocol=PLAIN

        """;

    [Fact]
    public async Task A_plain_node_passes_with_a_short_report()
    {
        var node = await CheckedNode.Stopped();

        var run = await node.Run("num.io.threads=8\nnum.network.threads=3");

        Assert.Equal(0, run.Status);
        Assert.InRange(run.Lines.Count, 5, 20);
        Assert.Contains("num.io.threads, num.network.threads", run.Out);
        Assert.StartsWith("Found no blocker.", run.Lines[^1]);
    }

    [Fact]
    public async Task Every_reason_for_a_refusal_is_reported_in_one_run()
    {
        var node = await CheckedNode.Stopped();

        var result = await node.Check(
            SaslListener
                + """
                num.partitions=many
                log.cleaner.threads=0
                authorizer.class.name=com.example.Rules
                create.topic.policy.class.name=com.example.Policy
                sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,AWS_MSK_IAM
                listener.name.client.plain.sasl.jaas.config=com.example.LdapLoginModule required;
                listener.name.client.plain.sasl.server.callback.handler.class=com.example.Directory
                listener.name.client.plain.sasl.login.callback.handler.class=com.example.Login
                listener.name.client.scram-sha-256.sasl.server.callback.handler.class=com.example.Vault
                ssl.engine.factory.class=com.example.Engine
                ssl.keystore.type=BCFKS
                ssl.truststore.location=/missing.jks
                ssl.keystore.pasword=x
                remote.log.storage.system.enable=true
                remote.log.storage.manager.class.name=com.example.Store
                node.id=2
                controller.quorum.voters=2@127.0.0.1:9
                """
        );

        Assert.Equal(1, result.Status);
        string[] reasons =
        [
            "num.partitions=many",
            "log.cleaner.threads=0",
            "com.example.Rules",
            "com.example.Policy",
            "AWS_MSK_IAM",
            "LdapLoginModule",
            "com.example.Directory",
            "com.example.Login",
            "com.example.Vault",
            "scram-sha-256.sasl.jaas.config",
            "com.example.Engine",
            "BCFKS",
            "/missing.jks",
            "ssl.keystore.pasword",
            "com.example.Store",
            "Invalid node.id",
        ];
        Assert.All(reasons, reason => Assert.Single(result.Blockers, blocker => blocker.Text.Contains(reason)));
        Assert.Equal(reasons.Length, result.Blockers.Count());
    }

    [Fact]
    public async Task A_file_for_ZooKeeper_mode_also_has_its_Java_classes_reported()
    {
        var node = new CheckedNode();
        node.Files.Replace("/zk.properties", "zookeeper.connect=zk:2181\nprincipal.builder.class=a.Names"u8);

        var run = await new TestSupport.Tools.ToolRunner { Files = node.Files }.Run(
            "migration-check",
            "/zk.properties"
        );

        Assert.Contains("Found 2 blockers", run.Out);
        Assert.Contains("a.Names", run.Out);
        Assert.Single(run.Lines, line => line.Contains("zookeeper.connect"));
    }

    [Theory]
    [InlineData("account.key=hunter00", false)]
    [InlineData("endpoint.url=https://127.0.0.1:1", true)]
    public async Task Aivens_Azure_back_end_passes_with_a_warning_if_it_searched_for_credentials(
        string config,
        bool warns
    )
    {
        var result = await (await CheckedNode.Stopped()).Check(
            $"""
            remote.log.storage.system.enable=true
            remote.log.storage.manager.class.name=io.aiven.kafka.tieredstorage.RemoteStorageManager
            rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.azure.AzureBlobStorage
            rsm.config.storage.azure.container.name=segments
            rsm.config.storage.azure.account.name=acme
            rsm.config.storage.azure.upload.block.size=5242880
            rsm.config.storage.azure.{config}
            """
        );

        Assert.Empty(result.Blockers);
        Assert.Equal(warns, result.Output.Contains("azure.identity to workload or managed"));
        Assert.Contains("azure.upload.block.size", result.Output);
        Assert.DoesNotContain("hunter", result.Output);
    }

    [Fact]
    public async Task No_secret_is_printed()
    {
        var node = await CheckedNode.Stopped();
        node.Variables["KAFKA_SSL_KEY_PASSWORD"] = "hunter1";
        node.Variables["KAFKA_RSM_CONFIG_STORAGE_AZURE_CONNECTION_STRING"] = "hunter2";
        node.Variables["KAFKA_SASL_OAUTHBEARER_TOKEN_ENDPOINT_URL"] = "https://user:hunter3@idp/token";
        node.Variables["KAFKA_OPTS"] = "-javaagent:/jolokia.jar=user=a,password=hunter4 -Dpassword=hunter5";

        var result = await node.Check(
            """
            ssl.key.password=hunter6
            confluent.license="hunter7"
            user_bob="hunter8";
            hunter9+MIIEvQIBADANBgkqhkiG9w0BAQEFAASC
            """
        );

        Assert.Equal(3, result.Findings.Count(finding => finding.Rule == "variable-overrides"));
        Assert.DoesNotContain("hunter", result.Output);
    }

    [Theory]
    [InlineData("metric.reporters=a.B,\\\nconfluent.x.password=hunter")]
    [InlineData("num.partitions=3\\\nssl.key.password=hunter")]
    [InlineData(SaslListener + "ssl.truststore.type=JKS\\\nssl.key.password=hunter\nssl.truststore.location=/t")]
    [InlineData("principal.builder.class=https://idp/token?client_secret=hunter&a=hunter")]
    public async Task A_secret_inside_another_value_is_hidden(string properties)
    {
        var result = await (await CheckedNode.Stopped()).Check(properties);

        Assert.Contains("[hidden]", result.Output);
        Assert.DoesNotContain("hunter", result.Output);
    }

    [Fact]
    public async Task A_mistyped_override_is_not_quoted()
    {
        var run = await new CheckedNode().Run("", "--override", "ssl.key.password", "hunter");

        Assert.Contains("--override takes NAME=VALUE", run.Error);
        Assert.DoesNotContain("hunter", run.Error + run.Out);
    }

    [Fact]
    public async Task All_missing_OAuth_settings_are_reported_in_one_run()
    {
        var result = await (await CheckedNode.Stopped()).Check(
            """
            listeners=PLAINTEXT://127.0.0.1:1,SASL_PLAINTEXT://127.0.0.1:2,CONTROLLER://127.0.0.1:9
            listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
            sasl.enabled.mechanisms=OAUTHBEARER
            listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config=\
              org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;
            ssl.keystore.filename=written-by-the-image.jks
            """
        );

        string[] reasons = ["jwks.endpoint.url", "allowed.urls", "expected.audience", "expected.issuer"];
        Assert.All(reasons, reason => Assert.Single(result.Blockers, blocker => blocker.Text.Contains(reason)));
        Assert.Equal(3, result.Blockers.Count());
    }

    [Theory]
    [InlineData("7071:/etc/rules.yml", "0.0.0.0:7071")]
    [InlineData("127.0.0.1:7071:/etc/rules.yml", "127.0.0.1:7071")]
    [InlineData("/etc/rules.yml", "0.0.0.0:9404")]
    public async Task The_exporters_address_and_rules_become_lines_to_add(string arguments, string address)
    {
        var node = await CheckedNode.Stopped();
        node.Files.CreateDirectory("/etc");
        node.Files.Replace("/etc/rules.yml", "rules: []"u8);
        node.Variables["KAFKA_OPTS"] = $"-Xss1m -javaagent:/opt/exporter.jar={arguments}";
        node.Variables["JMX_PORT"] = "9999";

        var result = await node.Check();

        Assert.Equal(0, result.Status);
        Assert.Equal(
            [$"ottla.http.listener={address}", "ottla.console.enable=false", "ottla.metrics.rules.file=/etc/rules.yml"],
            result.LinesToAdd
        );
        Assert.Contains("JMX_PORT", result.Of("jmx").Text);
        Assert.Contains("ottla.metrics.kafka.exporter.enable=false", result.Of("added-series").Text);
    }

    [Fact]
    public async Task A_relative_rules_file_is_suggested_with_its_absolute_path()
    {
        var node = await CheckedNode.Stopped();
        node.Variables["KAFKA_OPTS"] = "-javaagent:/opt/exporter.jar=7071:rules.yml";

        var result = await node.Check();

        var expected = Path.GetFullPath("rules.yml").Replace(@"\", @"\\");
        Assert.Contains($"ottla.metrics.rules.file={expected}", result.LinesToAdd);
    }

    [Theory]
    [InlineData(8080, true)]
    [InlineData(7071, false)]
    public async Task An_HTTP_listener_on_another_port_closes_the_exporters_port(int port, bool closes)
    {
        var node = await CheckedNode.Stopped();
        node.Variables["KAFKA_OPTS"] = "-javaagent:/opt/exporter.jar=7071:/etc/rules.yml";

        var result = await node.Check($"ottla.http.listener=127.0.0.1:{port}");

        Assert.Equal(closes, result.Findings.Any(finding => finding.Text.Contains("port 7071 closes")));
    }

    [Fact]
    public async Task A_line_that_a_start_would_refuse_is_not_suggested()
    {
        var node = await CheckedNode.Stopped();
        node.Variables["KAFKA_OPTS"] = "-javaagent:/opt/exporter.jar=9:/missing.yml";

        var result = await node.Check();

        Assert.DoesNotContain(result.LinesToAdd, line => line.StartsWith("ottla.http.listener"));
        Assert.Contains(result.Findings, finding => finding.Text.Contains("already uses port 9"));
    }

    [Theory]
    [InlineData("metric.reporters=com.linkedin.CruiseControlMetricsReporter", "loss", "ottla rebalance")]
    [InlineData("confluent.balancer.enable=true", "loss", "ottla.balancer.enable")]
    [InlineData("opa.authorizer.url=http://opa", "loss", "ACLs")]
    [InlineData("confluent.tier.feature=true", "blocker", "ottla mirror")]
    public async Task A_vendors_feature_is_reported_with_its_replacement(string line, string kind, string replacement)
    {
        var node = await CheckedNode.Stopped();

        var result = await node.Check(line + "\nconfluent.cluster.link.enable=false");

        Assert.Equal(kind, result.Of("vendor-feature").Kind);
        Assert.Contains(replacement, result.Of("vendor-feature").Text);
        Assert.DoesNotContain(result.Findings, finding => finding.Rule == "start-warning");
    }

    [Fact]
    public async Task Only_a_variable_that_changes_a_value_is_reported()
    {
        var node = await CheckedNode.Stopped();
        node.Variables["KAFKA_LOG_RETENTION_HOURS"] = "1";
        node.Variables["KAFKA_NODE_ID"] = "1";
        node.Variables["KAFKA_NUM_PARTITIONS"] = "3";

        var result = await node.Check("log.retention.hours=720", "--override", "num.partitions=4");

        Assert.StartsWith(
            "KAFKA_LOG_RETENTION_HOURS sets log.retention.hours=1 and overrides the value 720 (server.",
            result.Of("variable-overrides").Text
        );
    }

    [Theory]
    [InlineData("KAFKA_LOG_DIRS")]
    [InlineData("KAFKA_METADATA_LOG_DIR")]
    public async Task A_variable_that_hides_the_data_is_a_blocker_that_names_both(string variable)
    {
        var node = await CheckedNode.Stopped();
        node.Variables[variable] = "/var/log/kafka";

        var blocker = Assert.Single((await node.Check()).Blockers);

        Assert.Contains($"{variable}=/var/log/kafka", blocker.Text);
        Assert.Contains("hides the node's data in /data", blocker.Text);
    }

    [Theory]
    [InlineData("--memory", "2")]
    [InlineData("--memory", "lots")]
    [InlineData("other.properties", "--container")]
    public async Task Invalid_arguments_are_refused_before_anything_is_reported(string first, string second)
    {
        var run = await new CheckedNode().Run("", first, second);

        Assert.Equal((1, ""), (run.Status, run.Out));
        Assert.Contains("--help lists the options", run.Error);
    }
}
