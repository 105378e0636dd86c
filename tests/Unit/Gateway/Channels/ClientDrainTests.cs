using System.Text;
using Bayou.Gateway.Listeners;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Gateway.Channels;

/// <summary>Clients whose server stops while they wait for an answer.</summary>
public sealed class ClientDrainTests : IAsyncDisposable
{
    private const string Publish = "SUB r 1\r\nPUB s r 2\r\nhi\r\n";
    private const string Answer = "{\"stream\":\"S\", \"seq\":1}";

    private const string Request = "SUB r 1\r\nPUB $JS.API.STREAM.INFO.S r 0\r\n\r\n";
    private const string NotFound = "stream not found";

    private readonly InProcessGateway _gateway = new();

    [Fact]
    public async Task ClientThatHasNoOtherServer_IsAnsweredBeforeItsConnectionEnds()
    {
        await using var client = await _gateway.ConnectAsync();
        await InProcessGateway.SendAsync(client, Publish);
        await _gateway.Channel.NextCallAsync();
        var stopping = _gateway.StopAsync();
        await _gateway.Channel.AnswerUntilAsync(1);
        Assert.Contains(Answer, await ReadToEndAsync(client), StringComparison.Ordinal);
        await stopping.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task ClientWhoseRequestToJetStreamIsUnderWay_IsAnsweredBeforeItsConnectionEnds()
    {
        await using var client = await _gateway.ConnectAsync();
        await InProcessGateway.SendAsync(client, Request);
        await _gateway.Streams.Asked.Task.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);
        var stopping = _gateway.StopAsync();
        _gateway.Streams.Answer.SetResult(null);
        Assert.Contains(NotFound, await ReadToEndAsync(client), StringComparison.Ordinal);
        await stopping.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task ClientWhoseRequestToJetStreamIsUnderWay_IsAnsweredAtTheServerToWhichItIsSent()
    {
        Task leaving;
        await using (var client = await _gateway.ConnectAsync())
        {
            await InProcessGateway.SendAsync(client, Request);
            await _gateway.Streams.Asked.Task.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);
            leaving = Assert.Single(_gateway.Registry.Open).Session!.DismissAsync(hasOthers: true);
            _gateway.Streams.Answer.SetResult(null);
            Assert.DoesNotContain(NotFound, await ReadToEndAsync(client), StringComparison.Ordinal);
        }

        await using var again = await _gateway.ConnectAsync();
        await InProcessGateway.SendAsync(again, "SUB r 1\r\n");
        await InProcessGateway.ReadUntilAsync(again, NotFound);
        await leaving.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);
    }

    /// <summary>Else it would come back at once, and wait for answers of a server that gives none any more.</summary>
    [Fact]
    public async Task ClientInTheProcessOfAServerThatStops_CannotComeBack()
    {
        await _gateway.StopAsync();
        await using var client = _gateway.Connect();
        Assert.Empty(await ReadToEndAsync(client));
    }

    /// <summary>Here the other server is the same one.</summary>
    [Fact]
    public async Task ClientThatIsSentToAnotherServer_IsAnsweredThere()
    {
        Task leaving;
        await using (var client = await _gateway.ConnectAsync())
        {
            await InProcessGateway.SendAsync(client, Publish);
            await _gateway.Channel.NextCallAsync();
            leaving = Assert.Single(_gateway.Registry.Open).Session!.DismissAsync(hasOthers: true);
            await _gateway.Channel.AnswerUntilAsync(1);
            Assert.DoesNotContain(Answer, await ReadToEndAsync(client), StringComparison.Ordinal);
        }

        await using var again = await _gateway.ConnectAsync();
        await InProcessGateway.SendAsync(again, "SUB r 1\r\n");
        await InProcessGateway.ReadUntilAsync(again, Answer);
        await leaving.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);
    }

    public ValueTask DisposeAsync() => _gateway.DisposeAsync();

    private static async Task<string> ReadToEndAsync(InProcessClient client)
    {
        while (true)
        {
            var result = await client.Input.ReadAsync(TestContext.Current.CancellationToken);
            if (result.IsCompleted)
            {
                return Encoding.ASCII.GetString(result.Buffer);
            }

            client.Input.AdvanceTo(result.Buffer.Start, result.Buffer.End);
        }
    }
}
