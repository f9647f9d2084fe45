using Microsoft.Extensions.Logging;
using Ottla.Broker;
using Ottla.Console;
using Ottla.Console.Topics;
using Ottla.Web;

namespace Ottla;

/// <summary>What a node serves over HTTP beside <see cref="NodePages"/>.</summary>
/// <remarks>Made with the first request, when the node may still be starting. Only here may this project name types of ASP.NET: what does so is
/// loaded with them.</remarks>
internal static class NodeRoutes
{
    /// <param name="console">Null where the node shows none.</param>
    public static Routes Make(NodeStatus node, ConsoleOptions? console, AccessToken? token, ILoggerFactory logs)
    {
        var routes = new Routes()
            .AddSegments(() => node.Identity, topic =>
            [
                .. node.Segments(topic).Select(found => new SegmentRow(
                    found.Partition, found.Segment.BaseOffset.Value, found.Segment.EndOffset.Value, found.Segment.Bytes, found.Segment.NewestMs, found.Segment.DueMs)),
            ], token);
        return console is null ? routes : routes.AddConsole(console, logs);
    }
}
