using Ottla.Broker.Replication;
using Ottla.Log;
using Ottla.Protocol.Primitives;
using Ottla.Runtime.Files;

namespace Ottla.Broker.Tests.Replication;

public sealed class ReplicationThrottleTests
{
    private static readonly BrokerId Leader = new(1);
    private static readonly BrokerId Member = new(2);
    private static readonly BrokerId Lagging = new(3);

    private readonly ReplicaFixture _fixture = new(new MemoryFileSystem());
    private readonly Partition _partition;
    private long _rate = 1_000;
    private ThrottledReplicas _listed = ThrottledReplicas.Of(["0:1"]);

    public ReplicationThrottleTests() => _partition = _fixture.Host("weather", [1, 2, 3], isr: [1, 2]);

    [Fact]
    public void ISR_members_and_unlisted_replicas_are_never_throttled()
    {
        var throttle = Throttle();
        throttle.Record(_partition, Leader, 9_000);
        Assert.NotEqual(0, throttle.GetThrottleMs(_partition, Leader, Lagging));
        Assert.Equal(0, throttle.GetThrottleMs(_partition, Leader, Member));
        _listed = ThrottledReplicas.Of(["1:1", "0:2"]);
        Assert.Equal(0, throttle.GetThrottleMs(_partition, Leader, Lagging));
        _listed = ThrottledReplicas.Of(["*"]);
        Assert.NotEqual(0, throttle.GetThrottleMs(_partition, Leader, Lagging));
    }

    [Fact]
    public void Without_a_rate_nothing_is_counted()
    {
        var throttle = Throttle();
        _rate = long.MaxValue;
        throttle.Record(_partition, Leader, int.MaxValue);
        Assert.Equal(0, throttle.GetThrottleMs(_partition, Leader, Lagging));
        _rate = 1_000;
        Assert.Equal(0, throttle.GetThrottleMs(_partition, Leader, Lagging));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Below_the_minimum_ISR_only_replicas_that_a_move_adds_are_throttled(int self)
    {
        var fixture = new ReplicaFixture(new MemoryFileSystem(), minInsyncReplicas: 2, self);
        var (owner, added) = (new BrokerId(self), new BrokerId(4));
        int[] replicas = [1, 2, 3, 4];
        var partition = fixture.Host("weather", replicas, isr: [1]);
        fixture.Apply(partition, replicas, isr: [1], leader: 1, epoch: 0, partitionEpoch: 1, adding: [4]);
        _listed = ThrottledReplicas.Of(["*"]);
        var throttle = Throttle();
        throttle.Record(partition, owner, 9_000);
        Assert.Equal(0, throttle.GetThrottleMs(partition, owner, Lagging));
        Assert.NotEqual(0, throttle.GetThrottleMs(partition, owner, added));

        fixture.Apply(partition, replicas, isr: [1, 2], leader: 1, epoch: 0, partitionEpoch: 2, adding: [4]);
        Assert.NotEqual(0, throttle.GetThrottleMs(partition, owner, Lagging));
    }

    private ReplicationThrottle Throttle() => new(new(_fixture.Time, QuotaWindow.Default), () => _rate, _ => _listed);
}
