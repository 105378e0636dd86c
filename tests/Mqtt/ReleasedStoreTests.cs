using Bayou.TestKit;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>Sessions and retained messages in the stores of a released server. The process tests check the streams of the same stores.</summary>
public sealed class ReleasedStoreTests
{
    [Theory]
    [InlineData("level4-stopped", 4)]
    [InlineData("level4-killed", 6)]
    public async Task Store_of_level_4_has_its_sessions_and_retained_messages(string name, int count)
    {
        await using var server = new ServerOnStore(name);
        foreach (var version in (int[])[4, 5])
        {
            using var lamp = await ConnectAsync(await server.GetPortAsync(), Hello.Lasting(version) with { Id = $"lamp{version}" });
            for (var command = 0; command < count; command++)
            {
                Assert.Equal($"{command}", await lamp.TakeAsync());
            }
        }

        using var display = await ConnectAsync(server.Port, 5);
        for (var state = 0; state < count; state++)
        {
            await display.SubscribeAsync($"state/{state}");
            Assert.Equal($"on{state}", await display.TakeAsync());
        }
    }

    private sealed class ServerOnStore(string name) : MqttServer
    {
        protected override async Task<ServerLaunch> PrepareAsync(ServerLaunch launch)
        {
            var archive = Path.Combine(AppContext.BaseDirectory, "ReleasedStores", name + ".tar.xz");
            await Programs.RunAsync(["tar", "-xJf", archive, "-C", Directory.CreateDirectory(launch.Directory).FullName]);
            return launch;
        }
    }
}
