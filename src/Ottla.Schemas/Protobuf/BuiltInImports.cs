namespace Ottla.Schemas.Protobuf;

/// <summary>The files that a schema can import without a reference, because serializers never register them.</summary>
/// <remarks>Only names, numbers and types are here. Of descriptor.proto there are only the options, which is what schemas extend.</remarks>
internal static class BuiltInImports
{
    public const string Descriptor = "google/protobuf/descriptor.proto";

    /// <summary>A file uses only those before it.</summary>
    private static readonly (string Path, string Text)[] _sources =
    [
        ("google/protobuf/any", "message Any { string type_url = 1; bytes value = 2; }"),
        ("google/protobuf/duration", "message Duration { int64 seconds = 1; int32 nanos = 2; }"),
        ("google/protobuf/empty", "message Empty { }"),
        ("google/protobuf/field_mask", "message FieldMask { repeated string paths = 1; }"),
        ("google/protobuf/source_context", "message SourceContext { string file_name = 1; }"),
        ("google/protobuf/timestamp", "message Timestamp { int64 seconds = 1; int32 nanos = 2; }"),
        ("google/protobuf/struct", """
            message Struct { map<string, Value> fields = 1; } message ListValue { repeated Value values = 1; } enum NullValue { NULL_VALUE = 0; }
            message Value { oneof kind { NullValue null_value = 1; double number_value = 2; string string_value = 3; bool bool_value = 4;
              Struct struct_value = 5; ListValue list_value = 6; } }
            """),
        ("google/protobuf/wrappers", """
            message DoubleValue { double value = 1; } message FloatValue { float value = 1; } message Int64Value { int64 value = 1; }
            message UInt64Value { uint64 value = 1; } message Int32Value { int32 value = 1; } message UInt32Value { uint32 value = 1; }
            message BoolValue { bool value = 1; } message StringValue { string value = 1; } message BytesValue { bytes value = 1; }
            """),
        ("google/protobuf/descriptor", """
            message FileOptions { optional string java_package = 1; optional string java_outer_classname = 8; optional OptimizeMode optimize_for = 9;
              optional bool java_multiple_files = 10; optional string go_package = 11; optional bool cc_generic_services = 16;
              optional bool java_generic_services = 17; optional bool py_generic_services = 18; optional bool java_generate_equals_and_hash = 20;
              optional bool deprecated = 23; optional bool java_string_check_utf8 = 27; optional bool cc_enable_arenas = 31;
              optional string objc_class_prefix = 36; optional string csharp_namespace = 37; optional string swift_prefix = 39;
              optional string php_class_prefix = 40; optional string php_namespace = 41; optional string php_metadata_namespace = 44;
              optional string ruby_package = 45; optional FeatureSet features = 50;
              enum OptimizeMode { UNKNOWN = 0; SPEED = 1; CODE_SIZE = 2; LITE_RUNTIME = 3; } }
            message MessageOptions { optional bool message_set_wire_format = 1; optional bool no_standard_descriptor_accessor = 2;
              optional bool deprecated = 3; optional bool map_entry = 7; optional FeatureSet features = 12; }
            message FieldOptions { optional CType ctype = 1; optional bool packed = 2; optional bool deprecated = 3; optional bool lazy = 5;
              optional JSType jstype = 6; optional bool debug_redact = 16; optional FeatureSet features = 21;
              enum CType { STRING = 0; CORD = 1; STRING_PIECE = 2; } enum JSType { JS_NORMAL = 0; JS_STRING = 1; JS_NUMBER = 2; } }
            message OneofOptions { optional FeatureSet features = 1; }
            message EnumOptions { optional bool allow_alias = 2; optional bool deprecated = 3; optional FeatureSet features = 7; }
            message EnumValueOptions { optional bool deprecated = 1; optional FeatureSet features = 2; optional bool debug_redact = 3; }
            message ServiceOptions { optional bool deprecated = 33; optional FeatureSet features = 34; }
            message MethodOptions { optional bool deprecated = 33; optional IdempotencyLevel idempotency_level = 34; optional FeatureSet features = 35;
              enum IdempotencyLevel { IDEMPOTENCY_UNKNOWN = 0; NO_SIDE_EFFECTS = 1; IDEMPOTENT = 2; } }
            message ExtensionRangeOptions { }
            message FeatureSet { optional FieldPresence field_presence = 1; optional EnumType enum_type = 2;
              optional RepeatedFieldEncoding repeated_field_encoding = 3; optional Utf8Validation utf8_validation = 4;
              optional MessageEncoding message_encoding = 5; optional JsonFormat json_format = 6;
              enum FieldPresence { FIELD_PRESENCE_UNKNOWN = 0; EXPLICIT = 1; IMPLICIT = 2; LEGACY_REQUIRED = 3; }
              enum EnumType { ENUM_TYPE_UNKNOWN = 0; OPEN = 1; CLOSED = 2; }
              enum RepeatedFieldEncoding { REPEATED_FIELD_ENCODING_UNKNOWN = 0; PACKED = 1; EXPANDED = 2; }
              enum Utf8Validation { UTF8_VALIDATION_UNKNOWN = 0; VERIFY = 2; NONE = 3; }
              enum MessageEncoding { MESSAGE_ENCODING_UNKNOWN = 0; LENGTH_PREFIXED = 1; DELIMITED = 2; }
              enum JsonFormat { JSON_FORMAT_UNKNOWN = 0; ALLOW = 1; LEGACY_BEST_EFFORT = 2; } }
            """),
        ("google/type/calendar_period", """
            enum CalendarPeriod { CALENDAR_PERIOD_UNSPECIFIED = 0; DAY = 1; WEEK = 2; FORTNIGHT = 3; MONTH = 4; QUARTER = 5; HALF = 6; YEAR = 7; }
            """),
        ("google/type/color", "message Color { float red = 1; float green = 2; float blue = 3; google.protobuf.FloatValue alpha = 4; }"),
        ("google/type/date", "message Date { int32 year = 1; int32 month = 2; int32 day = 3; }"),
        ("google/type/datetime", """
            message DateTime { int32 year = 1; int32 month = 2; int32 day = 3; int32 hours = 4; int32 minutes = 5; int32 seconds = 6; int32 nanos = 7;
              oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; } }
            message TimeZone { string id = 1; string version = 2; }
            """),
        ("google/type/dayofweek", """
            enum DayOfWeek { DAY_OF_WEEK_UNSPECIFIED = 0; MONDAY = 1; TUESDAY = 2; WEDNESDAY = 3; THURSDAY = 4; FRIDAY = 5; SATURDAY = 6; SUNDAY = 7; }
            """),
        ("google/type/decimal", "message Decimal { string value = 1; }"),
        ("google/type/expr", "message Expr { string expression = 1; string title = 2; string description = 3; string location = 4; }"),
        ("google/type/fraction", "message Fraction { int64 numerator = 1; int64 denominator = 2; }"),
        ("google/type/interval", "message Interval { google.protobuf.Timestamp start_time = 1; google.protobuf.Timestamp end_time = 2; }"),
        ("google/type/latlng", "message LatLng { double latitude = 1; double longitude = 2; }"),
        ("google/type/money", "message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }"),
        ("google/type/month", """
            enum Month { MONTH_UNSPECIFIED = 0; JANUARY = 1; FEBRUARY = 2; MARCH = 3; APRIL = 4; MAY = 5; JUNE = 6; JULY = 7; AUGUST = 8;
              SEPTEMBER = 9; OCTOBER = 10; NOVEMBER = 11; DECEMBER = 12; }
            """),
        ("google/type/phone_number", """
            message PhoneNumber { oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3;
              message ShortCode { string region_code = 1; string number = 2; } }
            """),
        ("google/type/postal_address", """
            message PostalAddress { int32 revision = 1; string region_code = 2; string language_code = 3; string postal_code = 4; string sorting_code = 5;
              string administrative_area = 6; string locality = 7; string sublocality = 8; repeated string address_lines = 9;
              repeated string recipients = 10; string organization = 11; }
            """),
        ("google/type/quaternion", "message Quaternion { double x = 1; double y = 2; double z = 3; double w = 4; }"),
        ("google/type/timeofday", "message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }"),
        ("confluent/meta", """
            message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; }
            extend google.protobuf.FileOptions { Meta file_meta = 1088; } extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
            extend google.protobuf.FieldOptions { Meta field_meta = 1088; } extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
            extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }
            """),
        ("confluent/type/decimal", "message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }"),
    ];

    /// <summary>By path.</summary>
    public static Dictionary<string, ProtoFile> Files { get; } = Parse();

    private static Dictionary<string, ProtoFile> Parse()
    {
        var files = new Dictionary<string, ProtoFile>();
        foreach (var (path, text) in _sources)
        {
            var tokens = new ProtoTokens($"syntax = \"proto3\"; package {path[..path.LastIndexOf('/')].Replace('/', '.')}; {text}");
            var parsed = new ProtoParser(tokens, isPasted: false).Parse();
            new ProtoLinker(tokens, "").Link(parsed, files.Values);
            files.Add(path + ".proto", parsed[0]);
        }

        // Confluent's clients for Go and JavaScript have the file in this folder.
        files.Add("confluent/types/decimal.proto", files["confluent/type/decimal.proto"]);
        return files;
    }
}
