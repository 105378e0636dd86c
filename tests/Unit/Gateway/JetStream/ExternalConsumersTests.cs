using System.Text;
using System.Text.Json.Nodes;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Grains.Interfaces.Streams;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class ExternalConsumersTests
{
    /// <summary>A consumer without acks would take the messages of an interest stream as it sends them, and leave those of an earlier one for ever.</summary>
    [Theory]
    [InlineData("interest", 0, true)]
    [InlineData("interest", 1, true)]
    [InlineData("interest", 2, true)]
    [InlineData("limits", 0, false)]
    public async Task OlderOrigin_ThatConnectsJustAfterTheQuestionForItsRetention_IsAskedAgain(string retention, int answersBeforeACut, bool acknowledges)
    {
        var (server, end) = (new OlderServer(retention), TestContext.Current.CancellationToken);
        await using var api = new RemoteApi(server, "API", "inbox", new FakeTimeProvider());
        var origin = new StreamSource { Name = "SALES", External = new ExternalOrigin("API", Deliver: "", Id: "shop") };
        var consumers = new ExternalConsumers(api, new StreamSettings { Name = "COPY", Sources = [origin] }, origin, domain: null, site: 0);
        Assert.Null(await consumers.TryInspectAsync(isExpected: true, end));

        server.AnswersLeft = answersBeforeACut;
        await Assert.ThrowsAsync<UnansweredException>(() => consumers.OpenAsync(after: 0, since: 0, newest: 0, isAllStored: false, end));

        server.AnswersLeft = int.MaxValue;
        await using var session = (await consumers.OpenAsync(after: 0, since: 0, newest: 0, isAllStored: false, end)).Session;
        Assert.Equal(acknowledges, session.Acknowledges);
    }

    /// <summary>Grants every request, and ignores <c>sourcing</c>.</summary>
    private sealed class OlderServer(string retention) : IRemoteConnection, IAsyncDisposable
    {
        private Action<ReceivedMessage>? _inbox;

        public int AnswersLeft { get; set; }

        public Task<IAsyncDisposable> SubscribeAsync(string subject, Action<ReceivedMessage> handler)
        {
            _inbox ??= handler;
            return Task.FromResult<IAsyncDisposable>(this);
        }

        public Task<bool> PublishAsync(string subject, string? replyTo, byte[] payload, params (string Name, string Value)[] headers)
        {
            var isConnected = AnswersLeft-- > 0;
            if (isConnected)
            {
                var answer = payload.Length > 0 ? JsonNode.Parse(payload)! : new JsonObject { ["config"] = new JsonObject { ["retention"] = retention } };
                answer["config"]!.AsObject().Remove("sourcing");
                _inbox!(new ReceivedMessage(Encoding.UTF8.GetBytes(replyTo!), [], [], Encoding.UTF8.GetBytes(answer.ToJsonString())));
            }

            return Task.FromResult(isConnected);
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
