using System.Text;
using Bayou.Gateway.Listeners;
using Bayou.Grains.Interfaces;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Gateway.Channels;

/// <summary>Publishes to a stream whose outcome is unknown, and those that an older leader would misread.</summary>
public sealed class RefusedPublishTests : IAsyncDisposable
{
    private const string Expectation = "NATS/1.0\r\nNats-Expected-Last-Subject-Sequence: 0\r\nNats-Expected-Last-Subject-Sequence-Subject: other\r\n\r\n";

    private readonly InProcessGateway _gateway = new();

    [Fact]
    public async Task PublishThatMayBeStored_GetsNoAnswer()
    {
        await using var client = await _gateway.ConnectAsync();
        _gateway.Channel.Refusal = Refusals.LeadershipLost;
        await InProcessGateway.SendAsync(client, "SUB r.* 1\r\nPUB s r.doubtful 2\r\nhi\r\n");
        await _gateway.Channel.AnswerUntilAsync(1);

        _gateway.Channel.Refusal = null;
        await InProcessGateway.SendAsync(client, "PUB s r.stored 2\r\nhi\r\n");
        await _gateway.Channel.AnswerUntilAsync(1);
        Assert.StartsWith("MSG r.stored ", await ReadAnswerAsync(client), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ExpectationOfAnotherSubject_IsRefusedUntilAllServersKnowIt()
    {
        await using var client = _gateway.Connect();
        await InProcessGateway.SendAsync(client, "CONNECT {\"verbose\":false,\"headers\":true}\r\nPING\r\n");
        await InProcessGateway.ReadUntilAsync(client, "PONG\r\n");
        var publish = $"HPUB s r {Expectation.Length} {Expectation.Length}\r\n{Expectation}\r\n";
        _gateway.KnownLevel = FormatLevels.CurrentJetStream - 1;
        await InProcessGateway.SendAsync(client, "SUB r 1\r\n" + publish);
        Assert.Contains("\"err_code\":10036", await ReadAnswerAsync(client), StringComparison.Ordinal);

        _gateway.KnownLevel = FormatLevels.CurrentJetStream;
        await InProcessGateway.SendAsync(client, publish);
        await _gateway.Channel.AnswerUntilAsync(1);
        Assert.Contains("\"seq\":1}", await ReadAnswerAsync(client), StringComparison.Ordinal);
    }

    public ValueTask DisposeAsync() => _gateway.DisposeAsync();

    /// <summary>Reads to the end of the next message, which is JSON.</summary>
    private static async Task<string> ReadAnswerAsync(InProcessClient client)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (true)
        {
            var read = (await client.Input.ReadAsync(timeout.Token)).Buffer;
            var text = Encoding.ASCII.GetString(read);
            var length = text.IndexOf("}\r\n", StringComparison.Ordinal) is >= 0 and var end ? end + 3 : 0;
            client.Input.AdvanceTo(read.GetPosition(length), length > 0 ? read.GetPosition(length) : read.End);
            if (length > 0)
            {
                return text[..length];
            }
        }
    }
}
