using Microsoft.Playwright;

namespace Ottla.Console.Tests.Pages;

/// <summary>What a user does and sees on any page.</summary>
internal static class PageSteps
{
    public static ILocator Modal(this IPage page) => page.GetByRole(AriaRole.Dialog);

    public static ILocator Input(this IPage page, string label) =>
        page.Modal().GetByLabel(label, new() { Exact = true });

    public static Task Click(this IPage page, string button) =>
        page.GetByRole(AriaRole.Button, new() { Name = button, Exact = true }).ClickAsync();

    public static Task Submit(this IPage page, string button) =>
        page.Modal().GetByRole(AriaRole.Button, new() { Name = button, Exact = true }).ClickAsync();

    public static Task Shows(this ILocator element, string text) => Assertions.Expect(element).ToContainTextAsync(text);

    public static Task Says(this IPage page, string text) => page.Locator(".toast").Shows(text);

    public static async Task AssertFitsWindow(this IPage page)
    {
        const string overflow = "boxes => Math.max(...boxes.map(box => box.scrollWidth - box.clientWidth))";
        Assert.Equal(0, await page.Locator("html, dialog").EvaluateAllAsync<int>(overflow));
    }
}
