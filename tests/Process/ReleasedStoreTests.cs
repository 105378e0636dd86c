using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests;

/// <summary>Stores as the released servers left them, opened by this build.</summary>
public sealed class ReleasedStoreTests
{
    [Theory]
    [InlineData("stopped")]
    [InlineData("killed")]
    public async Task Store_of_the_released_server_has_every_message_and_durable(string name)
    {
        using var directory = new TemporaryDirectory();
        var folder = await UnpackAsync(name, directory);
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path });

        var expected = JsonDocument.Parse(await File.ReadAllTextAsync(Path.Combine(folder, name + ".json"), TestContext.Current.CancellationToken)).RootElement;
        var channels = (await server.GetPageAsync("/streaming/channelsz?subs=1&limit=100")).GetProperty("channels").EnumerateArray().ToList();
        Assert.Equal(
            expected.GetProperty("channels").EnumerateObject().ToDictionary(static channel => channel.Name, static channel => channel.Value.GetInt32()),
            channels.ToDictionary(static channel => channel.GetProperty("name").GetString()!, static channel => channel.GetProperty("msgs").GetInt32()));
        var durables = expected.GetProperty("durables").EnumerateObject();
        Assert.Equal(
            durables.Select(static durable => (durable.Name, durable.Value.GetProperty("pending").GetInt32())).Order(),
            channels.SelectMany(SubscriptionsOf).Order());
    }

    [Theory]
    [InlineData("streams-stopped")]
    [InlineData("streams-killed")]
    public async Task Store_of_level_2_has_the_streams_and_consumers_of_each_account(string name)
    {
        using var directory = new TemporaryDirectory();
        var folder = await UnpackAsync(name, directory);
        await using var server = await ServerProcess.StartAsync(
            new ServerLaunch { Directory = directory.Path, Flags = ["-c", Path.Combine(folder, "accounts.conf")] });
        foreach (var user in (string[])["app", "other"])
        {
            await using var connection = await NatsConnection.ConnectAsync(server.Port, user: user);
            foreach (var (stream, messages) in ((string, int)[])[("ORDERS", 848), ("JOBS", 35), ("KV_config", 157), ("OBJ_files", 4)])
            {
                Assert.Equal(messages, (await connection.AskJetStreamAsync("STREAM.INFO." + stream)).GetProperty("state").GetProperty("messages").GetInt32());
            }

            Assert.Equal(10, (await connection.AskJetStreamAsync("CONSUMER.INFO.ORDERS.billing")).GetProperty("num_ack_pending").GetInt32());
        }
    }

    /// <summary>Unpacks a store; returns the folder that has its description.</summary>
    private static async Task<string> UnpackAsync(string name, TemporaryDirectory target)
    {
        var folder = Path.Combine(TestData.Root, "bayou-stores");
        Assert.SkipUnless(Directory.Exists(folder), $"No stores of the released server: {folder} does not exist. Set BAYOU_TESTDATA to the shared test data.");
        await Programs.RunAsync(["tar", "-xJf", Path.Combine(folder, name + ".tar.xz"), "-C", target.Path]);
        return folder;
    }

    private static IEnumerable<(string Name, int Pending)> SubscriptionsOf(JsonElement channel) =>
        from subscription in channel.TryGetProperty("subscriptions", out var all) ? all.EnumerateArray() : default
        let name = subscription.TryGetProperty("durable_name", out var durable) ? durable : subscription.GetProperty("queue_name")
        select ($"{channel.GetProperty("name")}/{name}", subscription.GetProperty("pending_count").GetInt32());
}
