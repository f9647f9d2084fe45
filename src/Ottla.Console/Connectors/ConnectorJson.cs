using System.Text.Json.Serialization;

namespace Ottla.Console.Connectors;

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true
)]
[JsonSerializable(typeof(ConnectorsResponse))]
[JsonSerializable(typeof(ConnectorResponse))]
[JsonSerializable(typeof(ConnectorRequest))]
internal sealed partial class ConnectorJson : JsonSerializerContext;
