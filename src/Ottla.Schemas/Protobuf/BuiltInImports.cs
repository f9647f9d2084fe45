namespace Ottla.Schemas.Protobuf;

/// <summary>The files that a schema can import without a reference, because serializers never register them.</summary>
/// <remarks>
/// The well-known types are embedded copies of Google's own files. The other files are reduced to their names, field
/// numbers and types.
/// </remarks>
internal static class BuiltInImports
{
    public const string DescriptorPath = "google/protobuf/descriptor.proto";

    /// <summary>Embedded resources, each after its imports.</summary>
    private static readonly string[] _wellKnown =
    [
        "any",
        "descriptor",
        "duration",
        "empty",
        "field_mask",
        "source_context",
        "struct",
        "timestamp",
        "type",
        "api",
        "wrappers",
        "c_sharp_features",
    ];

    /// <summary>The reduced files, in dependency order.</summary>
    private static readonly (string Path, string Text)[] _reducedFiles =
    [
        // These define only options for code generators, which need no definition here.
        ("google/protobuf/cpp_features", ""),
        ("google/protobuf/go_features", ""),
        ("google/protobuf/java_features", ""),
        (
            "google/protobuf/compiler/plugin",
            """
            message Version { optional int32 major = 1; optional int32 minor = 2; optional int32 patch = 3; optional string suffix = 4; }
            message CodeGeneratorRequest { repeated string file_to_generate = 1; optional string parameter = 2;
              Version compiler_version = 3;
              repeated FileDescriptorProto proto_file = 15; repeated FileDescriptorProto source_file_descriptors = 17; }
            message CodeGeneratorResponse { optional string error = 1; optional uint64 supported_features = 2;
              optional int32 minimum_edition = 3; optional int32 maximum_edition = 4; repeated File file = 15;
              enum Feature { FEATURE_NONE = 0; FEATURE_PROTO3_OPTIONAL = 1; FEATURE_SUPPORTS_EDITIONS = 2; }
              message File { optional string name = 1; optional string insertion_point = 2; optional string content = 15;
                GeneratedCodeInfo generated_code_info = 16; } }
            """
        ),
        (
            "google/type/calendar_period",
            """
            enum CalendarPeriod { CALENDAR_PERIOD_UNSPECIFIED = 0; DAY = 1; WEEK = 2; FORTNIGHT = 3; MONTH = 4; QUARTER = 5; HALF = 6; YEAR = 7; }
            """
        ),
        (
            "google/type/color",
            "message Color { float red = 1; float green = 2; float blue = 3; google.protobuf.FloatValue alpha = 4; }"
        ),
        ("google/type/date", "message Date { int32 year = 1; int32 month = 2; int32 day = 3; }"),
        (
            "google/type/datetime",
            """
            message DateTime { int32 year = 1; int32 month = 2; int32 day = 3; int32 hours = 4; int32 minutes = 5; int32 seconds = 6; int32 nanos = 7;
              oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; } }
            message TimeZone { string id = 1; string version = 2; }
            """
        ),
        (
            "google/type/dayofweek",
            """
            enum DayOfWeek { DAY_OF_WEEK_UNSPECIFIED = 0; MONDAY = 1; TUESDAY = 2; WEDNESDAY = 3; THURSDAY = 4; FRIDAY = 5; SATURDAY = 6; SUNDAY = 7; }
            """
        ),
        ("google/type/decimal", "message Decimal { string value = 1; }"),
        (
            "google/type/expr",
            "message Expr { string expression = 1; string title = 2; string description = 3; string location = 4; }"
        ),
        ("google/type/fraction", "message Fraction { int64 numerator = 1; int64 denominator = 2; }"),
        (
            "google/type/interval",
            "message Interval { google.protobuf.Timestamp start_time = 1; google.protobuf.Timestamp end_time = 2; }"
        ),
        ("google/type/latlng", "message LatLng { double latitude = 1; double longitude = 2; }"),
        ("google/type/localized_text", "message LocalizedText { string text = 1; string language_code = 2; }"),
        ("google/type/money", "message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }"),
        (
            "google/type/month",
            """
            enum Month { MONTH_UNSPECIFIED = 0; JANUARY = 1; FEBRUARY = 2; MARCH = 3; APRIL = 4; MAY = 5; JUNE = 6; JULY = 7; AUGUST = 8;
              SEPTEMBER = 9; OCTOBER = 10; NOVEMBER = 11; DECEMBER = 12; }
            """
        ),
        (
            "google/type/phone_number",
            """
            message PhoneNumber { oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3;
              message ShortCode { string region_code = 1; string number = 2; } }
            """
        ),
        (
            "google/type/postal_address",
            """
            message PostalAddress { int32 revision = 1; string region_code = 2; string language_code = 3; string postal_code = 4; string sorting_code = 5;
              string administrative_area = 6; string locality = 7; string sublocality = 8; repeated string address_lines = 9;
              repeated string recipients = 10; string organization = 11; }
            """
        ),
        ("google/type/quaternion", "message Quaternion { double x = 1; double y = 2; double z = 3; double w = 4; }"),
        (
            "google/type/timeofday",
            "message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }"
        ),
        (
            "confluent/meta",
            """
            message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4; }
            message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
            extend google.protobuf.FileOptions { Meta file_meta = 1088; } extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
            extend google.protobuf.FieldOptions { Meta field_meta = 1088; } extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
            extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }
            """
        ),
        ("confluent/type/decimal", "message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }"),
        ("confluent/type/variant", "message Variant { bytes metadata = 1; bytes value = 2; }"),
    ];

    /// <summary>By path.</summary>
    public static Dictionary<string, ProtoFile> Files { get; } = Parse();

    private static Dictionary<string, ProtoFile> Parse()
    {
        var files = new Dictionary<string, ProtoFile>();
        foreach (var path in _wellKnown.Select(name => $"google/protobuf/{name}.proto"))
        {
            using var resource = new StreamReader(typeof(BuiltInImports).Assembly.GetManifestResourceStream(path)!);
            Add(path, resource.ReadToEnd());
        }

        foreach (var (path, text) in _reducedFiles)
        {
            // The package is the file's folder: google/type/date is in google.type.
            var package = path[..path.LastIndexOf('/')].Replace('/', '.');
            Add(path + ".proto", $"syntax = \"proto3\"; package {package}; {text}");
        }

        // Confluent's clients for Go and JavaScript have the file in this folder.
        files.Add("confluent/types/decimal.proto", files["confluent/type/decimal.proto"]);
        return files;

        void Add(string path, string text)
        {
            var tokens = new ProtoTokenizer(text);

            // Only text that a user has pasted can hold several files, so the parser returns exactly one here.
            var parsed = new ProtoParser(tokens, isPasted: false).Parse();
            new ProtoLinker(tokens, unknownTypeAdvice: "").Link(parsed, files.Values);
            files.Add(path, parsed[0]);
        }
    }
}
