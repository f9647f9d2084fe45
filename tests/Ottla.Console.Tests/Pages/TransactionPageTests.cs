using System.Text;
using Microsoft.Playwright;
using Ottla.Client;
using Ottla.Client.Producing;
using static Microsoft.Playwright.Assertions;

namespace Ottla.Console.Tests.Pages;

[Long]
public sealed class TransactionPageTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Fact]
    public async Task An_open_transaction_is_seen_and_aborted()
    {
        var (page, browserErrors) = await console.Visit("/transactions");
        await Expect(page.GetByText("There are no open transactions")).ToBeVisibleAsync();
        const string id = "<b>payer</b>\u0007";
        await using var producer = new Producer(
            console.Node.Options(),
            new ProducerOptions { TransactionalId = id, LingerMs = 0 },
            console.Node.Platform
        );
        await producer.InitTransactions();
        producer.BeginTransaction();
        await producer.Send(new ProducerRecord("payments") { Partition = 0, Value = Encoding.UTF8.GetBytes("one") });

        var row = page.GetByRole(AriaRole.Region, new() { Name = "Open transactions" }).GetByRole(AriaRole.Row).Nth(1);
        await Expect(row).ToContainTextAsync("<b>payer</b>");
        await Expect(row).ToContainTextAsync("payments-0");
        await row.GetByRole(AriaRole.Button, new() { Name = "Abort" }).ClickAsync();
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Abort" }).ClickAsync();
        await Expect(page.Locator(".toast")).ToContainTextAsync("Aborted the transaction");
        await Expect(page.GetByText("There are no open transactions")).ToBeVisibleAsync();
        await Assert.ThrowsAsync<BrokerException>(() => producer.CommitTransaction());

        await page.GetByRole(AriaRole.Button, new() { Name = "Find hanging transactions" }).ClickAsync();
        await Expect(page.GetByText("No hanging transactions in")).ToBeVisibleAsync();
        Assert.Empty(browserErrors);
    }

    [Fact]
    public async Task A_transaction_that_no_coordinator_knows_is_found_and_aborted()
    {
        var (page, browserErrors) = await console.Visit("/transactions");
        await HangingTransactionFixture.Create(console, "stuck", DateTimeOffset.UnixEpoch.AddYears(50));
        await page.GetByRole(AriaRole.Button, new() { Name = "Find hanging transactions" }).ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Abort the transaction in stuck-0" }).ClickAsync();
        await page.Submit("Abort");
        await Expect(page.Locator(".toast")).ToContainTextAsync("Aborted the transaction of producer 4242 in stuck-0.");
        await Expect(page.GetByText("No hanging transactions in")).ToBeVisibleAsync();
        Assert.Empty(browserErrors);
    }
}
