namespace Ottla.Cli.Tools.Migration.Facts;

/// <summary>
/// The common reasons for which a part of the check is skipped. Equal reasons share a line of the report.
/// </summary>
internal static class SkipReasons
{
    public const string NoCluster = "that needs --bootstrap-server";
    public const string NoNode = "that needs a run on each node, with its properties file";

    public static string Lacks(string permission) => $"this user lacks {permission}";

    public static bool IsDenial(string reason) => reason.StartsWith(Lacks(""), StringComparison.Ordinal);
}
