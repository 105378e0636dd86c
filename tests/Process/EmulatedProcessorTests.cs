using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests;

/// <summary>The server as it is published for another processor, under an emulator: system calls have other numbers there.</summary>
[Trait("Stage", "long")]
public sealed class EmulatedProcessorTests
{
    private const string Emulator = "qemu-aarch64-static";

    /// <summary>An emulated start takes a minute, and one on a busy machine several.</summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(5);

    [Fact]
    public async Task Server_for_arm64_stores_messages_and_has_them_after_a_kill()
    {
        if (!Programs.Have(Emulator) || !File.Exists("/usr/lib/aarch64-linux-gnu/libssl.so.3") || !File.Exists("/usr/lib/aarch64-linux-gnu/libstdc++.so.6"))
        {
            Assert.Skip($"{Emulator}, libssl3:arm64 or libstdc++6:arm64 is not installed.");
        }

        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch
        {
            Program = await ServerProgram.PublishAsync("linux-arm64", directory.File("server")),
            Directory = directory.File("data"),

            // The emulator needs these two.
            Wrapper = ["env", "DOTNET_TieredCompilation=0", "DOTNET_EnableWriteXorExecute=0", Emulator],
        };
        await using (var server = ServerProcess.Begin(launch))
        {
            await server.ReadyAsync(StartTimeout);
            await using var connection = await NatsConnection.ConnectAsync(server.Port);
            var client = await StanClient.ConnectAsync(connection);
            await client.PublishAsync("emulated", 1, 10);
            await server.KillAsync();
        }

        await using var again = ServerProcess.Begin(launch);
        await again.ReadyAsync(StartTimeout);
        await using var second = await NatsConnection.ConnectAsync(again.Port);
        var reader = await StanClient.ConnectAsync(second);
        var messages = await (await reader.SubscribeAsync("emulated")).TakeAsync(10);
        Assert.Equal(Enumerable.Range(1, 10).Select(static number => $"{number}"), messages.Select(static message => message.Data.ToStringUtf8()));
    }
}
