using Ottla.Cli.Options;

namespace Ottla.Cli.Tools.LocalNode;

/// <summary>The commands of `storage` and their options.</summary>
internal static class StorageOptions
{
    public static readonly CommandOption Config = new(
        "config",
        'c',
        "The properties file of the node.",
        Required: true
    );
    public static readonly CommandOption ClusterId = new(
        "cluster-id",
        't',
        "The id of the cluster that the node belongs to.",
        Required: true
    );
    public static readonly CommandOption AddScram = new(
        "add-scram",
        'S',
        "An initial SCRAM credential: SCRAM-SHA-256=[name=NAME,password=PASSWORD].",
        Repeatable: true
    );
    public static readonly CommandOption IgnoreFormatted = new(
        "ignore-formatted",
        'g',
        "Skip directories that are already formatted.",
        TakesValue: false
    );
    public static readonly CommandOption ReleaseVersion = new(
        "release-version",
        'r',
        "The release that sets the initial metadata version, such as 4.4 or 4.4-IV2; the latest by default."
    );
    public static readonly CommandOption Feature = new(
        "feature",
        'f',
        "The initial level of a feature, as NAME=LEVEL.",
        Repeatable: true
    );
    public static readonly CommandOption Standalone = new(
        "standalone",
        's',
        "Start a new quorum with this controller as the only voter.",
        TakesValue: false
    )
    {
        ExclusiveGroup = "voters",
    };
    public static readonly CommandOption NoInitialControllers = new(
        "no-initial-controllers",
        'N',
        "This controller will join an existing quorum.",
        TakesValue: false
    )
    {
        ExclusiveGroup = "voters",
    };
    public static readonly CommandOption InitialControllers = new(
        "initial-controllers",
        'I',
        "The initial voters of the quorum: ID@HOST:PORT:DIRECTORY_ID,..."
    )
    {
        ExclusiveGroup = "voters",
    };

    /// <summary>The --feature option of `feature-dependencies`, where it is required.</summary>
    public static readonly CommandOption RequiredFeature = Feature with
    {
        Description = "A feature and its level, as NAME=LEVEL.",
        Required = true,
    };

    public static readonly Command Info = new("info", "Print information about the log directories.", Config);
    public static readonly Command Format = new(
        "format",
        "Format the log directories.",
        Config,
        ClusterId,
        AddScram,
        IgnoreFormatted,
        ReleaseVersion,
        Feature,
        Standalone,
        NoInitialControllers,
        InitialControllers
    );
    public static readonly Command VersionMapping = new(
        "version-mapping",
        "Print the feature levels of a release.",
        ReleaseVersion
    );
    public static readonly Command FeatureDependencies = new(
        "feature-dependencies",
        "Print the dependencies of a feature level.",
        RequiredFeature
    );
    public static readonly Command RandomUuid = new("random-uuid", "Print a random UUID.");
}
