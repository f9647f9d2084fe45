using Ottla.Cli.Options;

namespace Ottla.Cli.Tools.RecordSets;

/// <summary>The actions of `ottla records` and their options.</summary>
internal static class RecordsOptions
{
    public const string StandardInput = "-";

    public static readonly CommandOption Server = Value(
        "bootstrap-server",
        "The brokers to bootstrap from, as HOST:PORT,..."
    ) with
    {
        Required = true,
    };
    public static readonly CommandOption Config = Value("command-config", "Properties file for the client.");
    public static readonly CommandOption Topic = Values("topic", "A topic's name. It can be repeated.");
    public static readonly CommandOption Topics = Value(
        "topics",
        "Regular expressions for topics, separated by commas. They select no internal topic."
    );
    public static readonly CommandOption Registry = Value(
        "schema-registry",
        "The URL of the schema registry. The default is the cluster's own."
    );
    public static readonly CommandOption IgnoreSchemaIds = Flag(
        "ignore-schema-ids",
        "Continue if a schema ID is unknown, different or cannot be looked up."
    );
    public static readonly CommandOption KeyFormat = Value(
        "key-format",
        "The format of binary keys, such as long, int, double or uuid."
    );
    public static readonly CommandOption ValueFormat = Value("value-format", "The format of binary values.");

    public static readonly CommandOption Filter = Value(
        "filter",
        "Text to search for, or a condition such as 'value.id = 4711'."
    );
    public static readonly CommandOption Partition = Values(
        "partition",
        "Only this partition. It can be repeated."
    ) with
    {
        IsInteger = true,
    };
    public static readonly CommandOption FromOffset = Value("from-offset", "Only this and higher offsets.") with
    {
        IsLong = true,
    };
    public static readonly CommandOption UntilOffset = Value("until-offset", "Only lower offsets.") with
    {
        IsLong = true,
    };

    // The last value of these applies, so that the options for continuing can be added to a command.
    public static readonly CommandOption From = Values(
        "from",
        "Only records at or after a time: 2026-01-31, 2026-01-31T14:00+01:00, 14:00Z, or 2h for two hours ago. The default zone is UTC."
    );
    public static readonly CommandOption Until = Values("until", "Only records before a time.");
    public static readonly CommandOption Resume = Values(
        "resume",
        "The remaining offsets, as an interrupted copy printed them."
    );
    public static readonly CommandOption FromLine = Values("from-line", "Skip the lines before this one.") with
    {
        IsInteger = true,
    };

    public static readonly CommandOption Isolation = Value(
        "isolation-level",
        "Whether to include aborted and open transactions."
    ) with
    {
        Choices = ["read_committed", "read_uncommitted"],
        Default = "read_committed",
    };
    public static readonly CommandOption Output = Value("output", "Print one JSON object per match.") with
    {
        Choices = ["json"],
    };
    public static readonly CommandOption ExportFile = Value(
        "file",
        "The file to create. The default is standard output."
    );
    public static readonly CommandOption Decode = Flag(
        "decode",
        "Write decoded keys and values. Such an export is for reading, and cannot be imported."
    );
    public static readonly CommandOption ImportFile = Value("file", "An export, or - for standard input.") with
    {
        Required = true,
    };

    public static readonly CommandOption Execute = Flag(
        "execute",
        "Write the records. Without it, the action only shows what it would do."
    );
    public static readonly CommandOption AcceptExpired = Flag(
        "accept-expired",
        "Also write records that are older than the destination's retention.ms."
    );
    public static readonly CommandOption ToTopic = Value(
        "to-topic",
        "The topic to write to, which must exist. The default is each record's own topic name."
    );
    public static readonly CommandOption Compression = Value("compression", "How to compress the new batches.") with
    {
        Choices = ["none", "gzip", "lz4", "zstd"],
        Default = "none",
    };
    public static readonly CommandOption ToServer = Value(
        "to-bootstrap-server",
        "The brokers of another cluster to write to."
    );
    public static readonly CommandOption ToConfig = Value(
        "to-command-config",
        "Properties file for that cluster, which never gets the source's."
    );
    public static readonly CommandOption ToRegistry = Value(
        "to-schema-registry",
        "The URL of that cluster's schema registry. The default is its own."
    );
    public static readonly CommandOption Mask = Values(
        "mask",
        "Replace a field that every record has, such as key, value.customer.email or headers.user. It can be repeated."
    );
    public static readonly CommandOption MaskIfPresent = Values(
        "mask-if-present",
        "Like --mask, for a field that records may lack."
    );
    public static readonly CommandOption MaskSecret = Value(
        "mask-secret",
        "The file with the secret that decides the replacements. It is created if it is missing."
    ) with
    {
        Default = "ottla-mask.secret",
    };

    public static readonly CommandOption Key = Values("key", "A key, as find shows it. It can be repeated.");
    public static readonly CommandOption KeyHex = Values(
        "key-hex",
        "The bytes of a key in hexadecimal. It can be repeated."
    );

    private static readonly CommandOption[] _common =
    [
        Server,
        Config,
        Topic,
        Topics,
        Registry,
        IgnoreSchemaIds,
        KeyFormat,
    ];
    private static readonly CommandOption[] _selecting =
    [
        .. _common,
        ValueFormat,
        Filter,
        From,
        Until,
        Partition,
        FromOffset,
        UntilOffset,
    ];

    public static readonly Command Find = new(
        "find",
        "List the matching records, their transactions' state, and where each group is.",
        [.. _selecting, Output]
    );
    public static readonly Command Export = new(
        "export",
        "Write the matching records as JSON lines that keep every byte.",
        [.. _selecting, Isolation, ExportFile, Decode]
    );
    public static readonly Command Import = new(
        "import",
        "Write the records of an export to topics.",
        [.. _selecting, ImportFile, ToTopic, Compression, FromLine, AcceptExpired, Execute]
    );
    public static readonly Command Copy = new(
        "copy",
        "Write the matching records to another topic or cluster, optionally masked.",
        [
            .. _selecting,
            Isolation,
            ToTopic,
            ToServer,
            ToConfig,
            ToRegistry,
            Mask,
            MaskIfPresent,
            MaskSecret,
            Compression,
            Resume,
            AcceptExpired,
            Execute,
        ]
    );
    public static readonly Command Erase = new(
        "erase",
        "Write a tombstone to each partition of a compacted topic that holds a key.",
        [.. _common, Key, KeyHex, Execute]
    );

    private static CommandOption Value(string name, string description) =>
        new(name, CommandOption.NoShortName, description) { RejectsConflictingValues = true };

    private static CommandOption Values(string name, string description) =>
        new(name, CommandOption.NoShortName, description, Repeatable: true);

    private static CommandOption Flag(string name, string description) =>
        new(name, CommandOption.NoShortName, description, TakesValue: false);
}
