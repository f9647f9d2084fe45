using Ottla.Client.Settings;
using static Ottla.Client.Settings.OptionChecks;

namespace Ottla.Client.Consuming.Shares;

/// <summary>How a share consumer reads. Defaults are Apache Kafka's.</summary>
public sealed record ShareConsumerOptions(string GroupId)
{
    /// <summary>A broker that has less waits for more.</summary>
    public int FetchMinBytes { get; init; } = 1;

    /// <summary>Bytes of an answer at most.</summary>
    public int FetchMaxBytes { get; init; } = 50 << 20;

    /// <summary>How long a broker waits for <see cref="FetchMinBytes"/>.</summary>
    public int FetchMaxWaitMs { get; init; } = 500;

    /// <summary>Records that one broker hands out at once.</summary>
    public int MaxPollRecords { get; init; } = 500;

    /// <summary>Where this consumer is.</summary>
    public string RackId { get; init; } = "";

    /// <summary>The fetched bytes are checked against their checksums.</summary>
    public bool CheckCrcs { get; init; } = true;

    /// <summary>Every record must be acknowledged before the next poll; none is accepted implicitly (`share.acknowledgement.mode`).</summary>
    public bool ExplicitAcknowledgement { get; init; }

    /// <summary>Reads the settings by their Kafka names.</summary>
    /// <exception cref="SettingException">A value is not allowed, or there is no group.</exception>
    public static ShareConsumerOptions From(ClientSettings settings) =>
        new(settings.TextOrNull("group.id") ?? throw new SettingException("A share consumer needs a group: set group.id"))
        {
            FetchMinBytes = settings.Int("fetch.min.bytes", 1, 0),
            FetchMaxBytes = settings.Int("fetch.max.bytes", 50 << 20, 0),
            FetchMaxWaitMs = settings.Int("fetch.max.wait.ms", 500, 0),
            MaxPollRecords = settings.Int("max.poll.records", 500, 1),
            RackId = settings.Text("client.rack", ""),
            CheckCrcs = settings.Bool("check.crcs", true),
            ExplicitAcknowledgement = settings.OneOfAnyCase("share.acknowledgement.mode", "implicit", "implicit", "explicit") == "explicit",
        };

    /// <exception cref="SettingException">An option is invalid.</exception>
    internal void Validate()
    {
        NotNull(GroupId);
        NotEmpty(GroupId);
        NotNull(RackId);
        AtLeast(FetchMinBytes, 0);
        AtLeast(FetchMaxBytes, 0);
        AtLeast(FetchMaxWaitMs, 0);
        AtLeast(MaxPollRecords, 1);
    }
}
