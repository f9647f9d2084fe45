using Ottla.Client.Settings;
using static Ottla.Client.Settings.OptionChecks;

namespace Ottla.Client.Consuming.Shares;

/// <summary>The options of a low-level share consumer. The defaults are Apache Kafka's.</summary>
public sealed record ShareConsumerOptions(string GroupId)
{
    /// <summary>The bytes for which a broker waits before it responds.</summary>
    public int FetchMinBytes { get; init; } = 1;

    /// <summary>The maximum size of a fetch response.</summary>
    public int FetchMaxBytes { get; init; } = 50 << 20;

    /// <summary>How long a broker waits for <see cref="FetchMinBytes"/>.</summary>
    public int FetchMaxWaitMs { get; init; } = 500;

    /// <summary>The number of records to acquire from one broker at a time.</summary>
    public int MaxPollRecords { get; init; } = 500;

    /// <summary>The consumer's rack.</summary>
    public string RackId { get; init; } = "";

    /// <summary>Whether the checksums of fetched batches are verified.</summary>
    public bool CheckCrcs { get; init; } = true;

    /// <summary>
    /// Every record must be acknowledged before the next poll; none is accepted implicitly
    /// (<c>share.acknowledgement.mode</c>).
    /// </summary>
    public bool ExplicitAcknowledgement { get; init; }

    /// <summary>
    /// Whether <see cref="MaxPollRecords"/> is a strict limit (<c>share.acquire.mode=record_limit</c>).
    /// </summary>
    /// <remarks>Otherwise, and before Kafka 4.2, a broker acquires whole batches.</remarks>
    public bool LimitsRecords { get; init; }

    /// <summary>Reads the settings by their Kafka names.</summary>
    /// <exception cref="SettingException">A value is invalid, or there is no group.</exception>
    public static ShareConsumerOptions From(ClientSettings settings) =>
        new(
            settings.TextOrNull("group.id")
                ?? throw new SettingException("A share consumer needs a group: set group.id")
        )
        {
            FetchMinBytes = settings.Int("fetch.min.bytes", byDefault: 1, least: 0),
            FetchMaxBytes = settings.Int("fetch.max.bytes", byDefault: 50 << 20, least: 0),
            FetchMaxWaitMs = settings.Int("fetch.max.wait.ms", byDefault: 500, least: 0),
            MaxPollRecords = settings.Int("max.poll.records", byDefault: 500, least: 1),
            RackId = settings.Text("client.rack", ""),
            CheckCrcs = settings.Bool("check.crcs", true),
            ExplicitAcknowledgement =
                settings.OneOfAnyCase("share.acknowledgement.mode", byDefault: "implicit", "implicit", "explicit")
                == "explicit",
            LimitsRecords =
                settings.OneOfAnyCase(
                    "share.acquire.mode",
                    byDefault: "batch_optimized",
                    "batch_optimized",
                    "record_limit"
                ) == "record_limit",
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
