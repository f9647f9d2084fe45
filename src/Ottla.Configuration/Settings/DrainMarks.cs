using System.Globalization;

namespace Ottla.Configuration.Settings;

/// <summary>The cluster-wide configs with which `ottla rebalance --drain` records that a broker must not be filled again.</summary>
/// <remarks>
/// Cordoning would not do: it needs the broker to be online and a recent metadata version, and makes the balancer compete with the tool.
/// The broker ID is part of the name, because DescribeConfigs hides the values of unknown configs.
/// </remarks>
internal static class DrainMarks
{
    private const string Prefix = BalancerSettings.StatePrefix + "drained.";

    public static string NameOf(int broker) => Prefix + broker.ToString(CultureInfo.InvariantCulture);

    public static IEnumerable<int> BrokersIn(IEnumerable<string> configNames)
    {
        foreach (var name in configNames.Where(name => name.StartsWith(Prefix, StringComparison.Ordinal)))
        {
            if (int.TryParse(name.AsSpan(Prefix.Length), CultureInfo.InvariantCulture, out var id) && name == NameOf(id)) yield return id;
        }
    }
}
