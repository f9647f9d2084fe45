using System.Text.Json.Serialization;

public record Order(string Id, string Product);

[JsonSerializable(typeof(Order))]
public partial class OrderJson : JsonSerializerContext;
