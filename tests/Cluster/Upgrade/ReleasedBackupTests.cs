using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;
using Bayou.ClusterTests.Chaos;
using Bayou.Records;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Xunit;

namespace Bayou.ClusterTests.Upgrade;

/// <summary>Each released server writes a backup of what it can hold. This build verifies and restores it, and has the same contents then.</summary>
[Trait("Stage", "long")]
public sealed class ReleasedBackupTests(ITestOutputHelper output)
{
    private const string Channel = "ledger";
    private const int ChannelMessages = 9;
    private const int MaxRounds = 8;

    /// <summary>A released server compacts within this time after the last write, and does not show when.</summary>
    private static readonly TimeSpan CompactionTime = TimeSpan.FromSeconds(7);

    /// <summary>The first release has no command for it: its manual says to copy the directory of a stopped server.</summary>
    [Fact]
    public async Task Copied_directory_of_the_first_release_has_its_channels_and_durables()
    {
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.File("old"), Program = await ReleasedServer.GetProgramAsync() };
        List<string> expected;
        await using (var old = await ServerProcess.StartAsync(launch))
        {
            await FillChannelAsync(old);
            expected = await DescribeAsync(old, hasStreams: false);
            Assert.Equal(0, await old.StopAsync());
        }

        await Programs.RunAsync(["cp", "-r", launch.Directory, directory.File("copy")]);
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("copy") });
        await CompareAsync(expected, server, hasStreams: false);
    }

    [Theory]
    [InlineData(ReleasedServer.Second)]
    [InlineData(ReleasedServer.Third)]
    [InlineData(ReleasedServer.Fourth)]
    public async Task Backup_of_a_compacted_bucket_is_verified_and_restored(string release)
    {
        using var directory = new TemporaryDirectory();
        var (program, file, generations) = (await ReleasedServer.GetProgramAsync(release), directory.File("backup"), directory.File("generations"));
        List<string> expected;
        await using (var old = await ServerProcess.StartAsync(LaunchOf(directory.File("old")) with { Program = program }))
        {
            await FillChannelAsync(old);
            await using var nats = await NatsConnection.ConnectAsync(old.Port);
            await FillStreamsAsync(nats);

            // This traffic makes only the fourth release write batches that overlap.
            for (var round = 1; round == 1 || (release == ReleasedServer.Fourth && !HasOverlap(file)); round++)
            {
                Assert.True(round <= MaxRounds, "No backup of the released server has overlapping batches.");
                output.WriteLine($"Round {round}");
                await OverwriteKeysAsync(nats, round);
                await Task.Delay(CompactionTime, TestContext.Current.CancellationToken);
                File.Delete(file);
                await Programs.RunAsync([program, "backup", "--server", old.Monitoring.ToString(), file]);
            }

            if (release == ReleasedServer.Fourth)
            {
                await Programs.RunAsync([program, "backup", "--server", old.Monitoring.ToString(), "--to", generations]);
            }

            expected = await DescribeAsync(old, hasStreams: true);
        }

        foreach (var backup in release == ReleasedServer.Fourth ? [file, generations] : (string[])[file])
        {
            await Programs.RunAsync([ServerProgram.Path, "backup", "--verify", backup]);
            await Programs.RunAsync([ServerProgram.Path, "restore", "--from", backup, "-js", "-dir", backup + ".restored"]);
            await using (var restored = await ServerProcess.StartAsync(LaunchOf(backup + ".restored")))
            {
                await CompareAsync(expected, restored, hasStreams: true);
            }

            // The second release left the settings of streams out, which only a restore into a new store guesses.
            await using var running = await ServerProcess.StartAsync(LaunchOf(backup + ".running"));
            if (release == ReleasedServer.Second)
            {
                Assert.Contains("into a new store", await running.AdministerAsync($"restore --from {backup}", exitCode: 1), StringComparison.Ordinal);
                continue;
            }

            await running.AdministerAsync($"restore --from {backup}");
            await CompareAsync(expected, running, hasStreams: true);
        }
    }

    private static ServerLaunch LaunchOf(string directory) => new() { Directory = directory, Flags = ["-js"] };

    /// <summary>Leaves a durable that has acknowledged three messages.</summary>
    private static async Task FillChannelAsync(ServerProcess server)
    {
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(nats, "client");
        await client.PublishAsync(Channel, 1, ChannelMessages);
        var durable = await client.SubscribeAsync(Channel, static request => (request.DurableName, request.MaxInFlight) = ("books", 1));
        await durable.TakeAndAckAsync(3);
        await durable.CloseAsync();
        await client.CloseAsync();
    }

    /// <summary>Leaves a stream with headers, a deleted message and a consumer that has acknowledged two, and an empty bucket.</summary>
    private static async Task FillStreamsAsync(NatsConnection nats)
    {
        await nats.AskJetStreamAsync("STREAM.CREATE.KV_b", """{"name":"KV_b","subjects":["$KV.b.>"],"max_msgs_per_subject":1,"discard":"new"}""");
        await nats.AskJetStreamAsync("STREAM.CREATE.ORDERS", """{"name":"ORDERS","subjects":["ORDERS"]}""");
        var inbox = nats.Subscribe(UniqueName.Inbox());
        for (var order = 1; order <= 6; order++)
        {
            nats.Send(Operations.PublishWithHeaders($"ORDERS {inbox.Subject}", $"NATS/1.0\r\nNats-Msg-Id: {order}\r\n\r\n", "order"u8));
            await inbox.NextAsync();
        }

        await nats.AskJetStreamAsync("STREAM.MSG.DELETE.ORDERS", """{"seq":4}""");
        await nats.AskJetStreamAsync("CONSUMER.CREATE.ORDERS.c", """{"stream_name":"ORDERS","config":{"durable_name":"c","ack_policy":"explicit"}}""");
        for (var taken = 0; taken < 2; taken++)
        {
            nats.Publish("$JS.API.CONSUMER.MSG.NEXT.ORDERS.c", "1"u8, inbox.Subject);
            await nats.RequestAsync((await inbox.NextAsync()).ReplyTo, "+ACK"u8);
        }
    }

    /// <summary>Writes 22 MB, in which every fourth key stays. A compaction gives these other batch borders than the server's cache has.</summary>
    private static async Task OverwriteKeysAsync(NatsConnection nats, int round)
    {
        var (random, value) = (new Random(round), new byte[12_000]);
        for (var first = 0; first < 1800; first += 100)
        {
            await Task.WhenAll(Enumerable.Range(0, 100).Select(place =>
            {
                random.NextBytes(value);
                return nats.RequestAsync(place % 4 == 0 ? $"$KV.b.{round}-{first + place}" : $"$KV.b.hot{place}", value);
            }));
        }
    }

    /// <summary>Whether a batch in a backup begins before the end of the one in front of it.</summary>
    private static bool HasOverlap(string file)
    {
        const int headerBytes = 16;
        const int messagesPart = 2;
        var last = 0UL;
        for (ReadOnlyMemory<byte> rest = File.ReadAllBytes(file); !rest.IsEmpty;)
        {
            var body = rest.Slice(headerBytes, BinaryPrimitives.ReadInt32LittleEndian(rest.Span[4..]));
            var isMessages = BinaryPrimitives.ReadInt32LittleEndian(rest.Span) == messagesPart;
            rest = rest[(headerBytes + body.Length)..];
            last = isMessages ? last : 0;
            while (isMessages && !body.IsEmpty)
            {
                Assert.Equal(RecordBatchError.None, RecordBatch.TryRead(body, out var batch));
                if (batch.BaseSequence <= last)
                {
                    return true;
                }

                last = batch.LastSequence;
                body = body[batch.Bytes.Length..];
            }
        }

        return false;
    }

    /// <summary>Compares the contents, and sees the durable and the bucket go on where they were.</summary>
    private static async Task CompareAsync(List<string> expected, ServerProcess server, bool hasStreams)
    {
        Assert.Equal(expected, await DescribeAsync(server, hasStreams));
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(nats, "client");
        var durable = await client.SubscribeAsync(Channel, static request => request.DurableName = "books");
        Assert.Equal(4UL, (await durable.NextAsync()).Sequence);
        if (hasStreams)
        {
            var last = (await nats.AskJetStreamAsync("STREAM.INFO.KV_b")).GetProperty("state").GetProperty("last_seq").GetUInt64();
            Assert.Equal(last + 1, JsonElement.Parse((await nats.RequestAsync("$KV.b.new", "new"u8)).Payload).GetProperty("seq").GetUInt64());
        }
    }

    private static async Task<List<string>> DescribeAsync(ServerProcess server, bool hasStreams)
    {
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(nats, "reader");
        var reader = await client.SubscribeAsync(Channel, static request => request.StartPosition = StartPosition.First);
        var lines = (await reader.TakeAndAckAsync(ChannelMessages)).ConvertAll(static one => $"{one.Sequence} {one.Timestamp} {one.Data.ToStringUtf8()}");
        await client.CloseAsync();
        if (!hasStreams)
        {
            return lines;
        }

        foreach (var stream in (string[])["ORDERS", "KV_b"])
        {
            var state = (await nats.AskJetStreamAsync($"STREAM.INFO.{stream}")).GetProperty("state");
            lines.Add(Show(state, "messages", "first_seq", "last_seq", "num_subjects", "consumer_count"));
            await StreamApi.ReplayAsync(
                nats.Server, stream, (sequence, payload) => lines.Add($"{stream} {sequence} {Convert.ToHexString(SHA256.HashData(payload.Span))}"));
        }

        var message = (await nats.AskJetStreamAsync("STREAM.MSG.GET.ORDERS", """{"seq":5}""")).GetProperty("message");
        var consumer = await nats.AskJetStreamAsync("CONSUMER.INFO.ORDERS.c");
        lines.Add(Show(message, "subject", "hdrs", "data"));
        lines.Add(message.GetProperty("time").GetDateTimeOffset().ToString("O", CultureInfo.InvariantCulture));
        lines.Add($"{Show(consumer, "num_pending", "num_ack_pending")} {Show(consumer.GetProperty("ack_floor"), "stream_seq")}");
        return lines;

        static string Show(JsonElement element, params string[] names) => string.Join(' ', names.Select(name => $"{name}={element.GetProperty(name)}"));
    }
}
