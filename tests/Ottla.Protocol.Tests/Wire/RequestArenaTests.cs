using System.Collections;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Wire;

namespace Ottla.Protocol.Tests.Wire;

public sealed class RequestArenaTests
{
    private readonly RequestArena _arena = new();

    public static TheoryData<string> ReusableNames =>
        [.. MessageType.All.Where(type => type.New() is IReusable).Select(type => type.Name)];

    [Theory, MemberData(nameof(ReusableNames))]
    public void A_reused_message_keeps_nothing_of_earlier_ones_in_other_versions(string name)
    {
        var type = MessageType.Named(name);
        var random = new Random(1);
        for (var seed = 0; seed < 100; seed++)
        {
            var version = (short)random.Next(type.Versions.Min, type.Versions.Max + 1);
            var bytes = MessageType.Write(new MessageFiller(seed).Fill(type, version), version);
            Assert.Equal(Describe(type.Read(bytes, version)), Describe(type.Read(bytes, version, _arena)));
            _arena.Reset();
        }
    }

    [Fact]
    public void A_repeated_request_is_read_without_an_allocation()
    {
        var type = MessageType.Named(nameof(ProduceRequest));
        var request = new ProduceRequest { TopicData = [new() { Name = "orders", PartitionData = [new(), new()] }] };
        var bytes = MessageType.Write(request, 9);

        var allocated = Allocations.OfRepeated(() =>
        {
            type.Read(bytes, 9, _arena);
            _arena.Reset();
        });
        Assert.Equal(0, allocated);
    }

    [Fact]
    public void Only_a_part_of_a_large_request_is_kept()
    {
        var first = TakeMany();
        var list = _arena.TakeList<ProduceRequest>();
        list.AddRange(first);
        _arena.Reset();

        Assert.Equal(1_000, first.Count);
        Assert.Equal(RequestArena.ObjectsMax, first.Intersect(TakeMany()).Count());
        Assert.Equal((0, RequestArena.ObjectsMax), (list.Count, list.Capacity));

        HashSet<ProduceRequest> TakeMany() =>
            [.. Enumerable.Range(0, 1_000).Select(_ => _arena.Take<ProduceRequest>())];
    }

    /// <summary>Lists all fields, also those that the message's version lacks.</summary>
    private static string Describe(object? value) =>
        value switch
        {
            null => "null",
            Records records => $"{records.IsNull} {Convert.ToHexString(records.Memory.Span)}",
            IList items => $"[{string.Join(", ", items.Cast<object>().Select(Describe))}]",
            IReusable => Describe(value.GetType().GetProperties().Select(field => field.GetValue(value)).ToList()),
            _ => $"{value}",
        };
}
