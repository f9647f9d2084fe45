using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Avro;
using Avro.Generic;
using Avro.Specific;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Shop;

namespace Ottla.Client.SchemaRegistry.Tests;

public sealed record Withdrawal(string Item);

public sealed record Beverage : ISpecificRecord
{
    public string Name { get; set; } = "";

    public Schema Schema =>
        Schema.Parse(
            $$"""{"type":"record","name":"{{typeof(Beverage).FullName}}","aliases":["Drink"],"fields":[{{Drink.Fields}}]}"""
        );

    public object Get(int fieldPos) => Name;

    public void Put(int fieldPos, object fieldValue) => Name = (string)fieldValue;
}

[JsonSerializable(typeof(Withdrawal))]
[JsonSerializable(typeof(JsonElement))]
internal sealed partial class WithdrawalJson : JsonSerializerContext;

/// <summary>A record of one type is never read as another, unless the application has accepted that.</summary>
public sealed class TypeNameTests : SerdeTests
{
    private const string Food = $$"""{"type":"record","name":"Food","fields":[{{Drink.Fields}}]}""";

    private static readonly Order Tea = new("tea", 2);

    [Theory]
    [InlineData(SubjectNameStrategy.Record)]
    [InlineData(SubjectNameStrategy.TopicRecord)]
    public async Task With_a_subject_per_type_JSON_titles_must_be_equal(SubjectNameStrategy strategy)
    {
        var bytes = await Write(Json(OrderJson.Default.Order, strategy), Tea);
        await AssertRefused(Json(WithdrawalJson.Default.Withdrawal, strategy), bytes, "type is Order");
        Assert.Equal(Tea, await Read(Json(OrderJson.Default.Order, strategy), bytes));
        Assert.Equal(
            new NewerOrder("tea", 2),
            await Read(Json(OrderJson.Default.NewerOrder, strategy, "Order"), bytes)
        );
        var untyped = await Read(Json(WithdrawalJson.Default.JsonElement, strategy), bytes);
        Assert.Equal("tea", untyped.GetProperty("Item").GetString());
    }

    [Fact]
    public async Task With_a_subject_per_topic_a_JSON_record_must_have_the_required_properties()
    {
        var withdrawal = await Write(Json(WithdrawalJson.Default.Withdrawal, SubjectNameStrategy.Record), new("tea"));
        await AssertRefused(Json(OrderJson.Default.Order), withdrawal, "lacks the property \"Count\"");
        Assert.Equal(
            new Order("tea", 0),
            await Read(Json(OrderJson.Default.Order, accepted: "Withdrawal"), withdrawal)
        );
        var order = await Write(Json(OrderJson.Default.Order), Tea);
        Assert.Equal(new NewerOrder("tea", 2), await Read(Json(OrderJson.Default.NewerOrder), order));
    }

    [Fact]
    public async Task The_records_of_a_JSON_schema_with_several_types_are_checked_one_by_one()
    {
        const string Either =
            """{"oneOf":[{"type":"object","required":["Count"]},{"type":"object","maxProperties":1}]}""";
        var orders = new JsonSchemaSerde<Order>(Registry, OrderJson.Default.Order, schema: Either);
        var withdrawals = new JsonSchemaSerde<Withdrawal>(Registry, WithdrawalJson.Default.Withdrawal, schema: Either);
        Assert.Equal(Tea, await Read(Json(OrderJson.Default.Order), await Write(orders, Tea)));
        await AssertRefused(Json(OrderJson.Default.Order), await Write(withdrawals, new("tea")), "\"Count\"");
    }

    [Fact]
    public async Task A_Protobuf_message_must_have_the_same_full_name()
    {
        var bytes = await Write(new ProtobufSerde<Timestamp>(Registry), new Timestamp { Seconds = 5 });
        await AssertRefused(new ProtobufSerde<Duration>(Registry), bytes, "type is google.protobuf.Timestamp");
        var accepting = new ProtobufSerde<Duration>(
            Registry,
            new() { AcceptedTypeNames = ["google.protobuf.Timestamp"] }
        );
        Assert.Equal(5, (await Read(accepting, bytes)).Seconds);
    }

    [Fact]
    public async Task Protobuf_messages_of_one_file_differ_by_their_indexes()
    {
        var coupon = await Write(new ProtobufSerde<Cart.Types.Coupon>(Registry), new());
        await AssertRefused(new ProtobufSerde<Cart.Types.Line>(Registry), coupon, "type is shop.Cart.Coupon");
        await AssertRefused(new ProtobufSerde<Cart>(Registry), coupon, "type is shop.Cart.Coupon");
        await AssertRefused(new ProtobufSerde<Cart>(Registry), [.. coupon[..5], 2, 18], "name no message");
        Assert.Equal(new Cart(), await Read(new ProtobufSerde<Cart>(Registry), [.. coupon[..5], 2, 0]));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_Protobuf_path_may_count_map_entries_or_not(byte indexOfLine)
    {
        var serde = new ProtobufSerde<Cart.Types.Line>(Registry);
        await Write(serde, new());
        var references = (await Registry.GetLatestVersionAsync("t-value")).Schema.References;
        var withEntryFirst = new RegistrySchema(SchemaFormat.Protobuf, Cart.Descriptor.File.SerializedData.ToBase64());
        var id = await Registry.RegisterAsync("other", withEntryFirst with { References = references });
        var line = new Cart.Types.Line { Item = "tea" };
        Assert.Equal(
            line,
            await Read(serde, [0, 0, 0, 0, (byte)id, 4, 0, (byte)(2 * indexOfLine), .. line.ToByteArray()])
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_Avro_record_must_have_the_same_name_or_an_accepted_one(bool isInUnion)
    {
        var schema = isInUnion ? $"[{Drink.With(Drink.Fields)},{Food}]" : Food;
        await Registry.RegisterAsync("t-value", new(SchemaFormat.Avro, schema));
        var cake = new GenericRecord((RecordSchema)Schema.Parse(Food));
        cake.Add("name", "cake");
        var bytes = await Write(new AvroSerde<GenericRecord>(Registry, new() { UseLatestVersion = true }), cake);
        await AssertRefused(new AvroSerde<Drink>(Registry), bytes, "type is Food");
        Assert.Equal(
            "cake",
            (await Read(new AvroSerde<Drink>(Registry, new() { AcceptedTypeNames = ["Food"] }), bytes)).Name
        );
    }

    [Fact]
    public async Task An_Avro_class_reads_the_records_of_its_aliases()
    {
        var bytes = await Write(new AvroSerde<Drink>(Registry), new Drink { Name = "tea" });
        Assert.Equal("tea", (await Read(new AvroSerde<Beverage>(Registry), bytes)).Name);
    }

    private JsonSchemaSerde<T> Json<T>(
        JsonTypeInfo<T> type,
        SubjectNameStrategy strategy = SubjectNameStrategy.Topic,
        string? accepted = null
    ) =>
        new(
            Registry,
            type,
            accepted is null
                ? new() { SubjectNameStrategy = strategy }
                : new() { SubjectNameStrategy = strategy, AcceptedTypeNames = [accepted] }
        );

    private async Task AssertRefused<T>(IKafkaDeserializer<T> deserializer, byte[] bytes, string reason) =>
        Assert.Contains(reason, (await Assert.ThrowsAsync<FormatException>(() => Read(deserializer, bytes))).Message);
}
