using System.Security.Cryptography;
using System.Text;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>Earlier releases saved each stream at its own time. Such a backup is put together here from two of different times.</summary>
public sealed class RestoreTests
{
    private const int StreamPart = 4;
    private const int EndPart = 0;

    [Fact]
    public async Task Session_and_source_that_are_ahead_of_what_they_read_get_every_new_message()
    {
        using var directory = new TemporaryDirectory();
        var (device, file) = (Hello.Lasting(), directory.File("backup"));
        await using var lost = new MqttServer();
        using var receiving = await ConnectAsync(await lost.GetPortAsync(), device);
        await receiving.SubscribeAsync("a", 1);
        using var sending = await ConnectAsync(lost.Port);
        await using var nats = await NatsConnection.ConnectAsync((await lost.GetAsync()).Port);

        // In this order the origin has the same group number after the restore, which shows nothing of it to the source.
        await nats.AskJetStreamAsync("STREAM.CREATE.COPY", """{"name":"COPY"}""");
        await nats.AskJetStreamAsync("STREAM.CREATE.ORIGIN", """{"name":"ORIGIN"}""");
        await nats.AskJetStreamAsync("STREAM.UPDATE.COPY", """{"name":"COPY","sources":[{"name":"ORIGIN"}]}""");
        await nats.RequestAsync("ORIGIN", "saved"u8);
        var early = await BackUpAsync(nats);
        for (var i = 0; i < 3; i++)
        {
            await nats.RequestAsync("ORIGIN", "lost"u8);
            await sending.PublishAsync("a", "lost");
            await receiving.ReceiveAsync();
        }

        // The session is stored before its next connection is accepted.
        using var returned = await ConnectAsync(lost.Port, device);
        await Eventually.HoldsAsync(async () => await CountAsync(nats) == 4);
        var parts = (await BackUpAsync(nats)).Zip(early, static (late, early) => Names(late, "*$MQTT_log") || Names(late, "*ORIGIN") ? early : late);
        await File.WriteAllBytesAsync(file, [.. parts.SelectMany(static part => part)], TestContext.Current.CancellationToken);

        await using var restored = new RestoredServer(file);
        using var commanding = await ConnectAsync(await restored.GetPortAsync());
        await using var again = await NatsConnection.ConnectAsync((await restored.GetAsync()).Port);
        for (var i = 0; i < 5; i++)
        {
            await commanding.PublishAsync(i == 0 ? "other" : "a", $"new {i}");
            await again.RequestAsync("ORIGIN", "new"u8);
        }

        await (await restored.GetAsync()).WaitForLogAsync("was ahead of the restored messages");

        // The position is stored, or a backup of now would have the old one, which the log has passed.
        var stored = await again.AskJetStreamAsync("STREAM.MSG.GET.$MQTT_sessions", $$"""{"last_by_subj":"session.{{KeyOf(device.Id)}}"}""");
        Assert.DoesNotContain(
            "\"position\"", Encoding.UTF8.GetString(stored.GetProperty("message").GetProperty("data").GetBytesFromBase64()),
            StringComparison.Ordinal);
        using var resumed = await ConnectAsync(restored.Port, device);
        for (var i = 1; i < 5; i++)
        {
            Assert.Equal($"new {i}", await resumed.TakeAsync());
        }

        await Eventually.HoldsAsync(async () => await CountAsync(again) == 9);
    }

    private static string KeyOf(string clientId) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(clientId)).AsSpan(0, 16));

    private static bool Names(byte[] section, string channel) => section.AsSpan().IndexOf(Encoding.UTF8.GetBytes(channel)) >= 0;

    private static async Task<int> CountAsync(NatsConnection nats) =>
        (await nats.AskJetStreamAsync("STREAM.INFO.COPY")).GetProperty("state").GetProperty("messages").GetInt32();

    /// <summary>Takes a backup, and cuts it into its head, its streams and its end.</summary>
    private static async Task<List<byte[]>> BackUpAsync(NatsConnection nats)
    {
        var (file, sections, start) = ((await nats.RequestAsync("$JS.API.BAYOU.backup", [])).Payload, new List<byte[]>(), 0);
        for (var at = 0; at < file.Length; at += 16 + BitConverter.ToInt32(file, at + 4))
        {
            if (BitConverter.ToInt32(file, at) is StreamPart or EndPart)
            {
                sections.Add(file[start..at]);
                start = at;
            }
        }

        return [.. sections, file[start..]];
    }

    private sealed class RestoredServer(string backup) : MqttServer
    {
        protected override async Task<ServerLaunch> PrepareAsync(ServerLaunch launch)
        {
            await Programs.RunAsync([ServerProgram.Path, "restore", "--from", backup, "-dir", launch.Directory, .. launch.Flags]);
            return launch;
        }
    }
}
