using System.Diagnostics;
using Ottla.TestSupport.Processes;
using Shop;
using Line = Shop.Cart.Types.Line;

namespace Ottla.Client.SchemaRegistry.Tests;

public sealed class ProtobufTests : SerdeTests
{
    private static readonly Line Tea = new()
    {
        Item = "tea",
        Price = new() { Cents = 250 },
        At = new() { Seconds = 5 },
    };

    [Fact]
    public async Task Imports_become_references_and_a_nested_message_has_its_path()
    {
        var bytes = await Write(new ProtobufSerde<Line>(Registry), Tea);
        Assert.Equal([4, 0, 2], bytes[5..8]);
        Assert.Equal(
            [new("shop/money.proto", "shop/money.proto", 1)],
            (await Registry.GetLatestVersionAsync("t-value")).Schema.References
        );
        var strict = new ProtobufSerde<Line>(Registry, new() { AutoRegisterSchemas = false });
        Assert.Equal(bytes, await Write(strict, Tea));
        Assert.Equal(Tea, await Read(strict, bytes));
        await Assert.ThrowsAsync<FormatException>(() => Read(strict, bytes[..7]));
        Assert.Equal([0], (await Write(new ProtobufSerde<Cart>(Registry), new Cart()))[5..]);
    }

    [Fact]
    public async Task With_the_latest_version_the_path_follows_the_registered_file()
    {
        const string Text = """syntax = "proto3"; package shop; message Other {} message Money { int32 cents = 1; }""";
        await Registry.RegisterAsync("t-value", new(SchemaFormat.Protobuf, Text));
        Assert.Equal(
            [2, 2],
            (await Write(new ProtobufSerde<Money>(Registry, new() { UseLatestVersion = true }), new Money()))[5..]
        );
    }

    [Fact, Long]
    public async Task Confluents_JavaScript_serializer_reads_and_writes_the_same_format()
    {
        ChildProcess.SkipWithout("node", "npm");
        var serde = new ProtobufSerde<Line>(Registry);
        var files = Cart
            .Descriptor.File.Dependencies.Append(Cart.Descriptor.File)
            .Select(file => file.SerializedData.ToBase64());
        await Run("npm", ["ci", "--no-audit", "--no-fund", "--ignore-scripts"]);
        var record = Convert.ToBase64String(await Write(serde, Tea));
        var written = await Run("node", ["protobuf.mjs", Broker.SchemaRegistryUrl, record, .. files]);
        Assert.Equal(
            new Line(Tea) { Price = new() { Cents = 500 } },
            await Read(serde, Convert.FromBase64String(written))
        );
    }

    private static async Task<string> Run(string program, string[] arguments)
    {
        var folder = Path.Combine(AppContext.BaseDirectory, "Node");
        var start = new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = folder,
            RedirectStandardOutput = true,
        };
        using var process = Process.Start(start)!;
        var output = await process.StandardOutput.ReadToEndAsync().WaitAsync(10 * TestWait.Timeout);
        await process.WaitForExitAsync();
        Assert.Equal(0, process.ExitCode);
        return output;
    }
}
