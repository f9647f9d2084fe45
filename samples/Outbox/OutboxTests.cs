using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Ottla.Testing;
using Wolverine.Runtime;

public sealed class OutboxTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory();

    [Fact]
    public async Task Only_the_stored_orders_reach_the_table()
    {
        await using var kafka = await EmbeddedKafka.StartAsync();
        await kafka.CreateTopicAsync("orders");
        await kafka.CreateTopicAsync("sales");
        var database = $"Data Source={Path.Combine(_folder.FullName, "shop.db")}";
        using var host = Shop.CreateHost(database, kafka.BootstrapServers);
        await host.StartAsync();

        var shop = new Shop(database, host.Services.GetRequiredService<IWolverineRuntime>());
        await shop.PlaceOrder("1", "tea");
        await Assert.ThrowsAsync<SqliteException>(() => shop.PlaceOrder("1", "cake"));
        await shop.PlaceOrder("2", "milk");
        await shop.PlaceOrder("3", "tea");

        using var stream = Sales.CreateStream(kafka.BootstrapServers, _folder.FullName);
        await stream.StartAsync();
        var changes = await kafka.WaitForRecordsAsync("sales", 3);
        await host.StopAsync();
        Assert.Equal(["milk 1", "tea 1", "tea 2"], changes.Select(change => $"{change.Key} {change.Value}").Order());
        Assert.Equal(3, (await kafka.ReadAllAsync("orders")).Count);
    }

    public void Dispose()
    {
        SqliteConnection.ClearAllPools();
        _folder.Delete(recursive: true);
    }
}
