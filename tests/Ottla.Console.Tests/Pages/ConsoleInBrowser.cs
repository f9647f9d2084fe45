using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Playwright;
using Ottla.Client.Admin;
using Ottla.Client.Settings;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Platform;
using Ottla.TestSupport.Clients;
using Ottla.Web;

namespace Ottla.Console.Tests.Pages;

/// <summary>A node, its console and a real browser, for all tests of the pages.</summary>
public sealed class ConsoleInBrowser : IAsyncLifetime
{
    private const string Chromium = "/usr/bin/chromium";

    public const string WithoutBrowser = $"There is no {Chromium}: apt-get install chromium";

    private readonly SharedNode _node = new();
    private readonly OsTransport _transport = new();
    private WebServer? _web;
    private IPlaywright? _playwright;
    private IBrowser? _browser;
    private IBrowserContext? _browserContext;

    public async ValueTask InitializeAsync()
    {
        if (!HasBrowser)
            return;
        await _node.InitializeAsync();
        _web = Serve(options => options);
        Assertions.SetDefaultExpectTimeout((float)TestWait.Timeout.TotalMilliseconds);
        _playwright = await Playwright.CreateAsync();
        _browser = await _playwright.Chromium.LaunchAsync(
            new BrowserTypeLaunchOptions
            {
                ExecutablePath = Chromium,
                Args =
                [
                    "--no-sandbox",
                    "--disable-quic",
                    "--disable-background-networking",
                    "--disable-component-update",
                ],
            }
        );
    }

    public static bool HasBrowser => File.Exists(Chromium);

    /// <summary>Skips the test if there is no browser, because the node is not started then.</summary>
    public SharedNode Node
    {
        get
        {
            Assert.SkipUnless(HasBrowser, WithoutBrowser);
            return _node;
        }
    }

    /// <summary>Creates the topic "read" if needed and commits an offset for the group.</summary>
    public async Task CreateGroupWithOffset(string group = "readers")
    {
        if (!HasBrowser)
            return;
        using var admin = new AdminClient(_node.Options(), _node.Platform);
        if (!(await admin.ListTopics(includeInternal: false)).Any(topic => topic.Name == "read"))
            (await admin.CreateTopics([new NewTopic("read") { Partitions = 1 }]))[0].ThrowIfFailed();
        await admin.Groups.AlterOffsets(
            group,
            new Dictionary<TopicPartition, Offset> { [new TopicPartition("read", 0)] = new(0) }
        );
    }

    /// <summary>Starts another console for the same node.</summary>
    public WebServer Serve(Func<ConsoleOptions, ConsoleOptions> configure)
    {
        var options = configure(new ConsoleOptions(() => BootstrapServers.Parse(Node.Address), Node.Platform));
        return Listen(() => new Routes().AddConsole(options, NullLoggerFactory.Instance));
    }

    /// <summary>Serves the routes on a free loopback port.</summary>
    public WebServer Listen(Func<Routes> routes)
    {
        var web = WebServer.Listen(_transport, "127.0.0.1", 0, TimeProvider.System, NullLoggerFactory.Instance);
        web.Begin(routes);
        return web;
    }

    /// <summary>
    /// Opens the path in a new browser context and closes the previous context. The returned list collects browser
    /// errors, warnings and requests to other origins.
    /// </summary>
    public Task<(IPage Page, List<string> Complaints)> Visit(string path, int width = 1280, WebServer? of = null) =>
        Visit((of ?? _web)?.Port ?? 0, path, width);

    /// <summary>Opens the path on the console at the given port, which can belong to another process.</summary>
    public async Task<(IPage Page, List<string> Complaints)> Visit(int port, string path, int width = 1280)
    {
        Assert.SkipWhen(_browser is null, WithoutBrowser);
        if (_browserContext is not null)
            await _browserContext.DisposeAsync();
        _browserContext = await _browser.NewContextAsync(
            new BrowserNewContextOptions
            {
                BaseURL = $"http://127.0.0.1:{port}",
                ViewportSize = new ViewportSize { Width = width, Height = 800 },
            }
        );
        var page = await _browserContext.NewPageAsync();
        var browserErrors = new List<string>();
        page.Console += (_, message) =>
        {
            if (message.Type is "error" or "warning")
                browserErrors.Add($"{message.Location.Replace($"http://127.0.0.1:{port}", "")}: {message.Text}");
        };
        page.PageError += (_, fault) => browserErrors.Add(fault);
        page.Request += (_, request) =>
        {
            if (!request.Url.StartsWith($"http://127.0.0.1:{port}/", StringComparison.Ordinal))
                browserErrors.Add($"asks for {request.Url}");
        };
        await page.GotoAsync(path);
        return (page, browserErrors);
    }

    public async ValueTask DisposeAsync()
    {
        if (_browser is not null)
            await _browser.DisposeAsync();
        _playwright?.Dispose();
        if (_web is not null)
            await _web.DisposeAsync();
        if (_browser is not null)
            await _node.DisposeAsync();
        _transport.Dispose();
    }
}
