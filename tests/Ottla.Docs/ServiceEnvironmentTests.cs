namespace Ottla.Docs;

/// <summary>Starts the program with the variables of a service unit that was written for Apache Kafka.</summary>
[Long]
public sealed class ServiceEnvironmentTests
{
    [Fact]
    public async Task The_server_log_reports_what_the_environment_loses_and_overrides()
    {
        using var reader = await WithFormattedNode();
        await reader.Does("echo >> server.properties && echo log.retention.hours=720 >> server.properties");

        await reader.Starts(
            StartWith(
                "LOG_DIR=logs JMX_PORT=9999 KAFKA_LOG_RETENTION_HOURS=1 KAFKA_SSL_KEY_PASSWORD=hunter2 "
                    + "KAFKA_OPTS=-javaagent:exporter.jar=7071:rules.yml"
            )
        );

        var log = await reader.Run("cat logs/server.log");
        Assert.Matches("WARN .*JMX_PORT has no effect.*ottla.http.listener", log);
        Assert.Contains("ottla.http.listener=0.0.0.0:7071 and ottla.metrics.rules.file=rules.yml", log);
        Assert.Contains("KAFKA_LOG_RETENTION_HOURS sets log.retention.hours=1 and overrides the value 720", log);
        Assert.Contains("KAFKA_SSL_KEY_PASSWORD", log);
        Assert.DoesNotContain("hunter2", log);
    }

    [Theory]
    [InlineData("touch logs")]
    [InlineData("mkdir logs && mkfifo logs/server.log")]
    public async Task An_unusable_log_folder_does_not_stop_a_start(string preparation)
    {
        using var reader = await WithFormattedNode();
        await reader.Does(preparation);

        await reader.Starts(StartWith("LOG_DIR=logs"));
    }

    [Fact]
    public async Task Without_the_console_the_listener_serves_only_metrics_and_health()
    {
        using var reader = await WithFormattedNode();
        await reader.Starts(StartWith("OTTLA_HTTP_LISTENER=127.0.0.1:8080 OTTLA_CONSOLE_ENABLE=false"));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });

        (string, int)[] statuses = [("", 404), ("segments?topic=t", 404), ("metrics", 200), ("health/live", 200)];
        foreach (var (path, status) in statuses)
        {
            using var response = await http.GetAsync(new Uri(reader.Real($"http://127.0.0.1:8080/{path}")));
            Assert.Equal((path, status), (path, (int)response.StatusCode));
        }
    }

    [Fact]
    public async Task A_refusal_and_the_check_name_the_same_reasons()
    {
        using var reader = await WithFormattedNode();
        string[] settings =
        [
            "authorizer.class.name=com.example.Rules",
            "listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT",
            "ssl.keystore.type=BCFKS",
            "ottla.console.oidc.client.id=console",
        ];
        var arguments = $"server.properties {string.Join(' ', settings.Select(setting => $"--override {setting}"))}";

        var refusal = await reader.Run($"env -u OTTLA_HTTP_LISTENER LOG_DIR=logs ottla start {arguments}");
        var check = await reader.Run($"ottla migration-check {arguments}");
        var log = await reader.Run("cat logs/server.log");

        var reasons = refusal.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(3, reasons.Length);
        Assert.All(reasons, reason => Assert.Contains($"blocker {reason}\n", check));
        Assert.All(reasons, reason => Assert.Contains(reason, log));
    }

    [Fact]
    public async Task A_variable_that_hides_the_data_is_named_instead_of_the_advice_to_format()
    {
        using var reader = await WithFormattedNode();

        var refusal = await reader.Run("KAFKA_LOG_DIRS=logs ottla start server.properties; ls");

        Assert.Contains("KAFKA_LOG_DIRS=logs sets log.dirs, and hides the node's data in data", refusal);
        Assert.DoesNotContain("formatted", refusal);
        Assert.DoesNotContain("\nlogs\n", refusal);
    }

    private static string StartWith(string variables) =>
        $"env -u OTTLA_HTTP_LISTENER {variables} ottla start server.properties";

    private static async Task<Reader> WithFormattedNode()
    {
        var reader = new Reader();
        await reader.HasProperties("server.properties");
        await reader.Does("ottla storage format -t $(ottla storage random-uuid) -c server.properties");
        return reader;
    }
}
