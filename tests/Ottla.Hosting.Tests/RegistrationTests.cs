using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Ottla.Client;
using Ottla.Client.Settings;
using Ottla.Testing;
using Ottla.TestSupport.Clients;

namespace Ottla.Hosting.Tests;

public sealed class RegistrationTests
{
    private readonly HostApplicationBuilder _builder = Host.CreateEmptyApplicationBuilder(null);

    [Fact]
    public async Task Keyed_clients_keep_to_their_own_clusters()
    {
        await using var orders = await EmbeddedKafka.StartAsync();
        await using var audit = await EmbeddedKafka.StartAsync();
        await orders.ProduceAsync("t", "tea");
        _builder.Configuration["ConnectionStrings:orders"] = orders.BootstrapServers;
        _builder.Configuration["Kafka:Clients:audit:BootstrapServers"] = audit.BootstrapServers;
        _builder
            .AddKafkaClient("orders")
            .AddProducer<string, string>()
            .AddConsumer<string, string>("g", "t", (record, scope, token) =>
                scope
                    .GetRequiredKeyedService<IKafkaProducer<string, string>>("audit")
                    .SendAsync("t", $"saw {record.Value}", token)
            );
        _builder.AddKeyedKafkaClient("audit").AddProducer<string, string>().Use((_, _) => Task.CompletedTask);
        using var host = _builder.Build();
        await host.StartAsync();
        await host.Services.GetRequiredService<IKafkaProducer<string, string>>().SendAsync("t", "milk");
        Assert.Equal(["saw tea", "saw milk"], (await audit.WaitForRecordsAsync("t", 2)).Select(record => record.Value));
        await host.StopAsync();
    }

    [Theory]
    [InlineData("127.0.0.1", false)]
    [InlineData(" PLAINTEXT://127.0.0.1", false)]
    [InlineData("localhost", true)]
    public async Task One_cluster_can_be_registered_twice(string spelling, bool warns)
    {
        await using var kafka = await EmbeddedKafka.StartAsync();
        var (port, logs) = (kafka.BootstrapServers.Split(':')[^1], new RecordedLogs());
        _builder.Services.AddSingleton<ILoggerFactory>(logs);
        await SendWithTwoNames($"127.0.0.1:{port}", $"{spelling}:{port}");
        Assert.Single(await kafka.ReadAllAsync("t"));
        Assert.Equal(warns, logs.Text.Contains("AddKeyedKafka"));
    }

    [Fact]
    public async Task A_second_cluster_without_a_key_receives_nothing()
    {
        await using var orders = await EmbeddedKafka.StartAsync();
        await using var audit = await EmbeddedKafka.StartAsync();
        var refused = await Assert.ThrowsAsync<BrokerException>(() =>
            SendWithTwoNames(orders.BootstrapServers, audit.BootstrapServers)
        );
        Assert.Contains("different clusters", refused.Message);
        await using var client = audit.CreateClient();
        Assert.DoesNotContain("t", await client.Admin.ListTopicsAsync());
    }

    [Theory]
    [InlineData("SecurityProtocol=Ssl", "Ssl Plain ")]
    [InlineData("Consumer:SecurityProtocol=ssl SaslUsername=unused", "Ssl Plain ")]
    [InlineData(
        "security.protocol=SASL_SSL sasl.mechanism=SCRAM-SHA-512 SaslUsername=u SaslPassword=p",
        "SaslSsl ScramSha512 u"
    )]
    [InlineData("SECURITY_PROTOCOL=SASL_SSL SASL_USERNAME=u SASL_PASSWORD=p", "SaslSsl Plain u")]
    [InlineData("SecurityProtocol=Plaintext Security:Protocol=Ssl", "Ssl Plain ")]
    [InlineData("SecurityProtocol=Ssl Security:Protocol=Plaintext", null)]
    [InlineData("SecurityProtocol=Tls", null)]
    public void Security_keys_with_the_names_of_Confluent_are_applied_or_refused(string keys, string? expected)
    {
        foreach (var key in $"BootstrapServers=127.0.0.1:9 {keys}".Split(' ').Select(key => key.Split('=')))
            _builder.Configuration[$"Kafka:{key[0]}"] = key[1];
        using var services = _builder.Services.AddKafka(_builder.Configuration).Services.BuildServiceProvider();
        if (expected is null)
            Assert.Throws<SettingException>(Bind);
        else
            Assert.Equal(expected, $"{Bind().Protocol} {Bind().SaslMechanism} {Bind().Username}");

        KafkaSecurityOptions Bind() => services.GetRequiredService<IOptions<KafkaClientOptions>>().Value.Security;
    }

    [Theory]
    [InlineData("Securty:Protocol", "Did you mean Security?", true)]
    [InlineData("security:protocl", "Did you mean Protocol?", true)]
    [InlineData("SaslUsername", "Did you mean Security:Username?", false)]
    [InlineData("Consumer:AutoOfsetReset", "Did you mean AutoOffsetReset?", false)]
    [InlineData("Acks", "Did you mean Producer:Acks?", false)]
    [InlineData("linger.ms", "Did you mean Properties:linger.ms?", false)]
    [InlineData("Security", "because it is a section", false)]
    public void An_unknown_configuration_key_gets_a_suggestion(string key, string suggestion, bool isRefused)
    {
        _builder.Configuration["Kafka:bootstrapservers"] = "127.0.0.1:9";
        _builder.Configuration[$"Kafka:{key}"] = "SaslSsl";
        var logs = new RecordedLogs();
        _builder.Services.AddSingleton<ILoggerFactory>(logs).AddKafka(_builder.Configuration);
        using var host = _builder.Build();
        var failure = Record.Exception(host.Services.GetRequiredService<IKafkaClient>);
        Assert.Contains(
            suggestion,
            isRefused ? Assert.IsType<SettingException>(failure).Message : Assert.Single(logs.Text.Split('\n'))
        );
    }

    [Fact]
    public async Task The_producers_of_a_host_share_one_timeout_at_a_frozen_broker()
    {
        await using var kafka = await EmbeddedKafka.StartAsync();
        _builder
            .Services.AddKafka(kafka.BootstrapServers, o => o.CloseTimeout = TimeSpan.FromSeconds(1))
            .AddProducer<string, string>();
        var host = _builder.Build();
        var budget = host.Services.GetRequiredService<ShutdownBudget>();
        var producer = host.Services.GetRequiredService<IKafkaProducer<string, string>>();
        await producer.SendAsync("t", "sent");
        kafka.GetBroker(1).Freeze();
        var stuck = producer.SendAsync("t", "stuck");
        await ((IAsyncDisposable)host).DisposeAsync();
        await Assert.ThrowsAsync<BrokerException>(() => stuck);
        Assert.True(budget.RemainingOf(TimeSpan.FromSeconds(1)) <= TimeSpan.FromSeconds(0.5));
    }

    private async Task SendWithTwoNames(string orders, string audit)
    {
        _builder.Configuration["ConnectionStrings:orders"] = orders;
        _builder.Configuration["ConnectionStrings:audit"] = audit;
        _builder.AddKafkaClient("orders").AddProducer<string, string>();
        _builder.AddKafkaClient("audit");
        using var host = _builder.Build();
        await host.Services.GetRequiredService<IKafkaProducer<string, string>>().SendAsync("t", "tea");
    }
}
