using Ottla.Console.Lags;

namespace Ottla.Console.Tests;

public sealed class PeriodicLagHistoryTests
{
    private static readonly GroupTopic _orders = new("billing", "orders");
    private static readonly GroupTopic _payroll = new("billing", "payroll");

    private readonly PeriodicLagHistory _history = new();

    [Fact]
    public void A_total_has_only_the_visible_topics_and_omits_times_with_an_unknown_part()
    {
        _history.Record(0, new() { [_orders] = 1, [_payroll] = 100 }, hasAllGroups: true);
        _history.Record(5_000, new() { [_orders] = 2, [_payroll] = null }, hasAllGroups: true);

        Assert.Equal([new(0, 1), new(5_000, 2)], _history.TotalOf([_orders]));
        Assert.Equal([new(0, 101)], _history.TotalOf([_orders, _payroll]));
    }

    [Fact]
    public void Frequent_checks_keep_a_bounded_number_of_samples()
    {
        for (var second = 0; second < 7_200; second++)
            _history.Record(1_000 * second, new() { [_orders] = second }, hasAllGroups: true);

        Assert.Equal(PeriodicLagHistory.SamplesMax, _history.TotalOf([_orders]).Count);
    }

    [Fact]
    public void A_full_sample_keeps_the_groups_with_the_most_lag()
    {
        var lags = Enumerable
            .Range(0, PeriodicLagHistory.EntriesPerSampleMax + 1)
            .ToDictionary(lag => new GroupTopic($"{lag}", "orders"), lag => (long?)lag);
        _history.Record(0, lags, hasAllGroups: true);

        Assert.Empty(_history.TotalOf([new("0", "orders")]));
        Assert.Single(_history.TotalOf([new("1", "orders")]));
        Assert.Empty(_history.TotalOf(lags.Keys));
    }
}
