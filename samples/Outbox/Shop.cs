using System.Data.Common;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Hosting;
using Wolverine;
using Wolverine.Kafka;
using Wolverine.RDBMS;
using Wolverine.Runtime;
using Wolverine.Sqlite;

public record OrderPlaced(string Id, string Product);

/// <summary>Stores each order and its event in one database transaction. Wolverine then sends the event.</summary>
public class Shop(string database, IWolverineRuntime runtime)
{
    public static IHost CreateHost(string database, string bootstrapServers)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseWolverine(options =>
        {
            options.PersistMessagesWithSqlite(database);
            options.Durability.Mode = DurabilityMode.Solo;
            options.UseKafka(bootstrapServers);
            options.PublishMessage<OrderPlaced>().ToKafkaTopic("orders").UseDurableOutbox();
        });
        return builder.Build();
    }

    public async Task PlaceOrder(string id, string product)
    {
        await using var connection = new SqliteConnection(database);
        await connection.OpenAsync();
        await using var transaction = await connection.BeginTransactionAsync();
        var outbox = new MessageContext(runtime);
        await outbox.EnlistInOutboxAsync(
            new DatabaseEnvelopeTransaction((IMessageDatabase)runtime.Storage, transaction)
        );
        await outbox.PublishAsync(new OrderPlaced(id, product), new DeliveryOptions { PartitionKey = product });
        await InsertOrder(transaction, id, product);
        await transaction.CommitAsync();
        await outbox.FlushOutgoingMessagesAsync();
    }

    private static async Task InsertOrder(DbTransaction transaction, string id, string product)
    {
        await using var insert = transaction.Connection!.CreateCommand();
        insert.Transaction = transaction;
        insert.CommandText = """
            create table if not exists orders (id text primary key, product text not null);
            insert into orders values ($id, $product);
            """;
        insert.Parameters.Add(new SqliteParameter("$id", id));
        insert.Parameters.Add(new SqliteParameter("$product", product));
        await insert.ExecuteNonQueryAsync();
    }
}
