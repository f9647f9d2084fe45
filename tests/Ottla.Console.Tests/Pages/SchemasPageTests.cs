using Microsoft.Playwright;
using Ottla.Client.Admin;
using Ottla.Schemas.Remote;
using Ottla.Web;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

[Long]
public sealed class SchemasPageTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    private const string Item = """{"name":"item","type":"string","doc":"<img src=x>"}""";

    private static readonly float WaitMs = (float)TestWait.Timeout.TotalMilliseconds;

    [Fact]
    public async Task A_subject_is_registered_checked_compared_and_deleted()
    {
        const string subject = "<b>a/b</b>";
        await using var web = Serve(console.Node.RegistryUrl);
        var (page, browserErrors) = await console.Visit("/schemas", of: web);
        await Click(page, "Register a schema");
        await Input(page, "Subject").FillAsync(subject);
        await Input(page, "Schema").FillAsync(Order(Item));
        await AccessibilityChecker.AssertNoViolations(page);
        await Click(page, "Register");
        await Contains(page.GetByRole(AriaRole.Row).Filter(new() { HasText = subject }), "Avro1");
        await page.GetByRole(AriaRole.Link, new() { Name = subject }).ClickAsync();
        await Contains(page.GetByRole(AriaRole.Group, new() { Name = "Version 1" }), "\"doc\": \"<img src=x>\"");

        await Click(page, "New version");
        await Input(page, "Schema").FillAsync(Order(Item + """,{"name":"count","type":"int"}"""));
        await Click(page, "Check compatibility");
        await Contains(page.GetByRole(AriaRole.Alert), "$.count: the field has no default in the new schema");
        await Input(page, "Schema").FillAsync(Order(Item + """,{"name":"count","type":"int","default":1}"""));
        await Click(page, "Register");
        await page.GetByLabel("Compare with").SelectOptionAsync("1");
        await Contains(page.Locator("ins").Filter(new() { HasText = "default" }), "\"default\": 1");
        await Expect(page.Locator("del")).ToHaveCountAsync(0);
        await AccessibilityChecker.AssertNoViolations(page);

        await Click(page, "Change compatibility");
        await Input(page, "Level").SelectOptionAsync("FULL_TRANSITIVE");
        await Click(page, "Save");
        await Contains(page.Locator(".figures"), "full transitive");
        Assert.Empty(browserErrors);
        await Click(page, "Delete");
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Delete" }).ClickAsync();
        await Contains(page.GetByRole(AriaRole.Main), "Registry at");
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = subject })).ToHaveCountAsync(0);
    }

    [Fact]
    public async Task A_message_is_produced_with_a_schema_and_decoded_by_its_id()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        using var admin = new AdminClient(console.Node.Options(), console.Node.Platform);
        (await admin.CreateTopics([new NewTopic("orders")]))[0].ThrowIfFailed();
        var registry = new RegistryClient(new(new Uri(console.Node.RegistryUrl)), console.Node.Platform);
        await registry.Register("orders-value", new("AVRO", Order(Item), []), CancellationToken.None);
        await using var web = Serve(console.Node.RegistryUrl);
        var (page, _) = await console.Visit("/topic/orders/records", of: web);
        await Click(page, "Produce");
        await Expect(Input(page, "Encode values with"))
            .ToHaveValueAsync("subject:orders-value", new() { Timeout = WaitMs });
        var submit = page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Produce" });
        await Input(page, "Value").FillAsync("""{"item":7}""");
        await submit.ClickAsync();
        await Contains(page.GetByRole(AriaRole.Alert), "$.item: expected string but found 7");
        await Input(page, "Value").FillAsync("""{ "item": "tea" }""");
        await submit.ClickAsync();
        await Contains(page.GetByText("Produced to orders"), "offset 0");
        await page.ReloadAsync();
        await Contains(page.Locator("td.value"), """{"item":"tea"}""");
        Assert.Equal(
            "\u0006tea",
            (await (await page.APIRequest.GetAsync("/api/record?topic=orders&partition=0&offset=0")).TextAsync())[5..]
        );

        // The console's own listener is not a registry.
        await using var misconfigured = Serve($"http://127.0.0.1:{web.Port}");
        (page, _) = await console.Visit("/topic/orders/records", of: misconfigured);
        await Contains(page.GetByRole(AriaRole.Main), "Messages with a schema ID are not decoded");
        await Expect(page.Locator("td.value")).ToHaveCountAsync(1);
    }

    private WebServer Serve(string registry)
    {
        AccessibilityChecker.SkipWithoutAxe();
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        return console.Serve(options => options with { Registry = new(() => new(new Uri(registry))) });
    }

    private static string Order(string fields) => $$"""{"type":"record","name":"Order","fields":[{{fields}}]}""";

    private static ILocator Input(IPage page, string label) =>
        page.GetByRole(AriaRole.Dialog).GetByLabel(label, new() { Exact = true });

    private static Task Click(IPage page, string button) =>
        page.GetByRole(AriaRole.Button, new() { Name = button, Exact = true }).ClickAsync();

    private static Task Contains(ILocator element, string text) =>
        Expect(element).ToContainTextAsync(text, new() { Timeout = WaitMs });
}
