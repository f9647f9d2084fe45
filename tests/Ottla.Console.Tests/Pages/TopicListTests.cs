using System.Net;

namespace Ottla.Console.Tests.Pages;

/// <summary>The list of topics is put together from answers of different moments.</summary>
[Long]
public sealed class TopicListTests(ConsoleInBrowser console) : IClassFixture<ConsoleInBrowser>
{
    [Fact]
    public async Task A_topic_that_is_newer_than_the_sizes_is_in_the_list()
    {
        Assert.SkipUnless(ConsoleInBrowser.HasBrowser, ConsoleInBrowser.WithoutBrowser);
        await using var web = console.Serve(static options => options);
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{web.Port}") };
        var topics = new Uri("/api/topics", UriKind.Relative);
        await client.GetStringAsync(topics);
        using var wanted = new StringContent("""{"name":"newborn","partitions":1,"replicas":1}""", null, "application/json");
        using var made = await client.PostAsync(topics, wanted);
        Assert.Equal(HttpStatusCode.OK, made.StatusCode);
        Assert.Contains("\"newborn\"", await client.GetStringAsync(topics), StringComparison.Ordinal);
    }
}
