using Bayou.ProcessTests.Killing;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Xunit;

namespace Bayou.ProcessTests.Tracing;

/// <summary>A write or sync that fails: the server stops and logs the reason, and never acknowledges the publish.</summary>
[Trait("Features", "S3")]
public sealed class DiskFailureTests
{
    private const string Channel = "failing";

    /// <summary>Number of calls that succeed: more than any thread makes before clients come, so that the failure hits a publish.</summary>
    private const int Healthy = 60;

    [Theory]
    [InlineData("fdatasync", "EIO", "fdatasync of ")]
    [InlineData("pwrite64", "EIO", "write of ", Traits = new[] { "Stage", "long" })]
    [InlineData("pwrite64", "ENOSPC", "write of ")]
    public async Task Failed_disk_call_stops_the_server_and_the_publish_is_never_acknowledged(string call, string error, string reason)
    {
        using var directory = new TemporaryDirectory();
        var trace = directory.File("trace");
        var launch = Strace.Trace(
            directory.File("data"), trace, "pwrite64,fdatasync,sendto,sendmsg,writev", $"{call}:error={error}:when={Healthy}+");
        List<string> acknowledged;
        string unanswered;
        await using (var server = await ServerProcess.StartAsync(launch))
        {
            (acknowledged, unanswered) = await PublishUntilItStopsAsync(server.Port);
            Assert.Equal(ServerProcess.Aborted, await server.ExitAsync());
            Assert.Contains(reason, server.Log, StringComparison.Ordinal);
        }

        var calls = SystemCallTrace.Read(trace);
        Assert.Contains(calls, failed => failed.Name == call && failed.Result == -1 && failed.IsJournal && failed.Mentions(error));
        Assert.DoesNotContain(calls, sent => sent.IsSend && sent.Mentions(unanswered));
        await RequireStoredAsync(launch, acknowledged);
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Backup_whose_sync_fails_is_not_called_saved_and_leaves_the_last_one_alone()
    {
        const string Last = "This stands for the last backup.";
        using var directory = new TemporaryDirectory();
        var file = directory.File("backup");
        await File.WriteAllTextAsync(file, Last, TestContext.Current.CancellationToken);
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data") });

        var (exitCode, output) = await Strace.RunWithFailingSyncsAsync("backup", file, "--server", server.Monitoring.ToString());

        Assert.True(exitCode == 1, output);
        Assert.Contains($"sync of {file}", output, StringComparison.Ordinal);
        Assert.Equal(Last, await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken));
    }

    private static async Task<(List<string> Acknowledged, string Unanswered)> PublishUntilItStopsAsync(int port)
    {
        await using var connection = await NatsConnection.ConnectAsync(port);
        var client = await StanClient.ConnectAsync(connection);
        var acknowledged = new List<string>();
        while (true)
        {
            var message = client.NewMessage(Channel, []);
            message.Data = Google.Protobuf.ByteString.CopyFromUtf8(message.Guid);
            var answer = Send(client, message);
            await Task.WhenAny(answer, connection.Closed).WaitAsync(Timeouts.Long);
            if (!answer.IsCompleted)
            {
                return (acknowledged, message.Guid);
            }

            Assert.Equal("", (await answer).Error);
            acknowledged.Add(message.Guid);
            Assert.True(acknowledged.Count < 10 * Healthy, "The disk did not fail.");
        }
    }

    private static Task<PubAck> Send(StanClient client, PubMsg message)
    {
        try
        {
            return client.SendAsync(message);
        }
        catch (System.Net.Sockets.SocketException)
        {
            // The server stopped between two publishes: no answer either.
            return new TaskCompletionSource<PubAck>().Task;
        }
    }

    private static async Task RequireStoredAsync(ServerLaunch launch, List<string> acknowledged)
    {
        await using var server = await ServerProcess.StartAsync(launch with { Wrapper = [] });
        var marker = await ChannelReader.MarkAsync(server.Port, Channel);
        var copy = new ChannelCopy("The reader");
        await ChannelReader.ReadAsync(server.Port, Channel, 1, marker, copy);
        string[] stored = [.. copy.Texts];
        Assert.Equal(acknowledged, stored[..acknowledged.Count]);

        // The unanswered message may be there, and no others.
        Assert.InRange(stored.Length, acknowledged.Count + 1, acknowledged.Count + 2);
    }
}
