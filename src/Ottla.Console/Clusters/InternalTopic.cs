namespace Ottla.Console.Clusters;

/// <summary>Decides which topics the console treats as internal.</summary>
internal static class InternalTopic
{
    /// <summary>The schema registry's topic. Brokers do not flag it as internal.</summary>
    public const string Schemas = "_schemas";

    public static bool Is(string name, bool isFlagged) => isFlagged || name == Schemas;
}
