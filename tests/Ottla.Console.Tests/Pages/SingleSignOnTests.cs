using System.Diagnostics;
using System.Net;
using Microsoft.Playwright;
using Ottla.TestSupport.Processes;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

/// <summary>A browser, nginx, a secured node and the provider of the npm package oidc-provider.</summary>
[Long]
public sealed class SingleSignOnTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>, IDisposable
{
    private readonly SecuredNode _node = new();
    private readonly Nginx _proxy = new();
    private readonly int _providerPort = ReservedPort.Next();
    private readonly HttpClient _http = new();
    private Process? _provider;

    private string Issuer => $"http://localhost:{_providerPort}";

    [Fact]
    public async Task A_user_of_the_provider_has_the_rights_of_a_group_until_the_provider_disables_the_account()
    {
        await Start();
        await _node.Run($"topics {_node.Admin} --create --topic orders");
        await _node.Run($"topics {_node.Admin} --create --topic payroll");
        await _node.Run($"acls {_node.Admin} --add --allow-principal Group:sales --operation All --topic orders");

        var explain = $"acls {_node.Admin} --explain --principal User:carol --topic orders --operation Read";
        Assert.StartsWith("ALLOWED", await _node.Run($"{explain} --member-of staff --member-of sales"));
        Assert.Matches("(?s)^DENIED.*--member-of", await _node.Run(explain));

        var (page, _) = await console.Visit(_proxy.Port, "/ottla/topics");
        await page.GetByRole(AriaRole.Button, new() { Name = "Use single sign-on" }).ClickAsync();
        await page.GetByLabel("Account").FillAsync("carol");
        var callback = await page.RunAndWaitForRequestAsync(
            () => page.GetByRole(AriaRole.Button).ClickAsync(),
            request => request.Url.Contains("/api/sso/callback")
        );
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "orders" }))
            .ToBeVisibleAsync(new() { Timeout = 60_000 });
        Assert.Equal($"{_proxy.Url}/topics", page.Url);
        await Expect(page.GetByText("payroll")).ToHaveCountAsync(0);
        await page.Locator("header summary").ClickAsync();
        await Expect(page.GetByLabel("Your groups")).ToHaveTextAsync("Group:sales");
        await AccessibilityChecker.AssertNoViolations(page);
        await page.GetByRole(AriaRole.Link, new() { Name = "Live", Exact = true }).ClickAsync();
        await Expect(page).ToHaveURLAsync($"{_proxy.Url}/live");
        await page.ReloadAsync();
        await Expect(page.GetByText("orders").First).ToBeVisibleAsync();

        // The callback works neither in another browser nor a second time.
        Assert.Equal(HttpStatusCode.Forbidden, (await _http.GetAsync(callback.Url)).StatusCode);
        Assert.Equal(403, (await page.APIRequest.GetAsync(callback.Url)).Status);

        // After two refreshes, the first token has expired.
        foreach (var count in new[] { 1, 2 })
            await TestWait.Until(() => _http.GetStringAsync($"{Issuer}/refreshes"), text => int.Parse(text) >= count);
        var schema = new
        {
            subject = "orders-value",
            type = "JSON",
            text = "{}",
            references = Array.Empty<int>(),
        };
        Assert.Equal(
            200,
            (await page.APIRequest.PostAsync("/ottla/api/subject/register", new() { DataObject = schema })).Status
        );
        var topic = new { name = "orders" };
        Assert.Equal(
            200,
            (await page.APIRequest.PostAsync("/ottla/api/topic/delete", new() { DataObject = topic })).Status
        );

        await _http.GetStringAsync($"{Issuer}/disable?name=carol");
        await Expect(page.GetByText("Your session has expired")).ToBeVisibleAsync(new() { Timeout = 60_000 });
        await AccessibilityChecker.AssertNoViolations(page);
        var audit = await File.ReadAllTextAsync(Path.Combine(_node.Folder, "audit.jsonl"));
        foreach (var action in new[] { "OIDC", "RegisterSchema", "DeleteTopics", "Console" })
            Assert.Matches($"User:carol.*\"action\":\"{action}\".*success", audit);
        Assert.DoesNotContain("eyJ", audit);
    }

    public void Dispose()
    {
        _provider?.Kill();
        _provider?.Dispose();
        _http.Dispose();
        _proxy.Dispose();
        _node.Dispose();
    }

    private async Task Start()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        AccessibilityChecker.SkipWithoutAxe();
        ChildProcess.SkipWithout("node");
        await _proxy.Start(_node.Folder, _node.HttpPort);
        var redirect = $"{_proxy.Url}/api/sso/callback";
        string[] arguments =
        [
            AccessibilityChecker.FindInPage("identity-provider.js")!,
            $"{_providerPort}",
            redirect,
            "16",
        ];
        _provider = Process.Start(
            new ProcessStartInfo("node", arguments) { RedirectStandardOutput = true, RedirectStandardError = true }
        )!;
        if (await _provider.StandardOutput.ReadLineAsync() is null)
            Assert.Fail(await _provider.StandardError.ReadToEndAsync());
        await _node.Start(
            $"""
            sasl.enabled.mechanisms=PLAIN,OAUTHBEARER
            listener.name.sasl_ssl.oauthbearer.sasl.jaas.config=\
                org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;
            sasl.oauthbearer.expected.issuer={Issuer}
            sasl.oauthbearer.jwks.endpoint.url={Issuer}/jwks
            sasl.oauthbearer.expected.audience=console
            sasl.oauthbearer.sub.claim.name=preferred_username
            ottla.sasl.oauthbearer.groups.claim.name=groups
            ottla.console.oidc.client.id=console
            ottla.console.oidc.client.secret=a:b+c%d
            ottla.http.public.url={_proxy.Url}
            ottla.http.trusted.proxies=127.0.0.1
            ottla.audit.file=audit.jsonl
            """,
            $"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={Issuer}/jwks"
        );
    }
}
