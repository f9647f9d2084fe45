using System.Net;

namespace Ottla.Testing.Tests;

public sealed class PortReservationTests
{
    /// <summary>With this many ports on each address, the system almost always picks one of them twice.</summary>
    private const int PortsPerAddress = 300;

    [Fact]
    public void Free_ports_on_two_addresses_differ_from_each_other_and_from_requested_ports()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Other systems may have only one loopback address.");
        using var network = new ClusterNetwork();
        var requested = Enumerable.Range(1, 6_000).Select(index => index * 9).ToList();
        requested.ForEach(network.ExpectRequestFor);

        var picked =
            from address in new[] { IPAddress.Loopback, IPAddress.Parse("127.0.0.2") }
            from index in Enumerable.Range(0, PortsPerAddress)
            select network.ReservePort(nodeId: 1, address);

        Assert.Distinct(picked.Concat(requested).ToList());
    }
}
