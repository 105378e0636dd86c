using System.Text;
using System.Text.Json;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.JetStream.LeafOutboxes;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>Conclusions from the answers about another server's stream.</summary>
public sealed class RemoteStreamTests
{
    private const long Outbox = 0xabc;

    /// <summary>Ten messages were copied up to second 500, from an origin that was created at second 100.</summary>
    [Theory]
    [InlineData(50, 60, 20, 20, true)]
    [InlineData(300, 310, 20, 20, true)]
    [InlineData(600, 610, 3, 3, true)]
    [InlineData(50, 0, 0, 0, true)]
    [InlineData(100, 110, 20, 20, false)]
    [InlineData(300, 110, 20, 20, false)]
    [InlineData(600, 110, 5, 5, false)]
    [InlineData(300, 0, 0, 10, false)]
    [InlineData(300, 490, 20, 20, false)]
    public void Origin_IsAnother_IfItsMessagesFollowAnotherCreation(int created, int firstTime, ulong count, ulong last, bool isAnother)
    {
        var first = DateTimeOffset.FromUnixTimeSeconds(firstTime);
        var state = new StreamState { Messages = count, LastSequence = last, FirstTime = first, LastTime = first.AddSeconds(count) };
        var stream = new RemoteStream { Created = DateTimeOffset.FromUnixTimeSeconds(created), State = state };
        Assert.Equal(isAnother, ExternalReader.IsAnother(stream, after: 10, newest: Nanoseconds(500), created: Nanoseconds(100)));

        static long Nanoseconds(int seconds) => UnixTime.ToNanoseconds(DateTimeOffset.FromUnixTimeSeconds(seconds));
    }

    [Fact]
    public void AckWindow_ShrinksWhenASessionBringsOnlyRepeats_AndGrowsBackWhenTheLineHolds()
    {
        var window = new AckWindow();
        SessionCounts[] sessions = [new(80, 0, 0), new(80, 80, 1), new(80, 80, 0), new(319, 20, 15), new(320, 0, 16), new(1280, 0, 16), new(5120, 0, 16)];
        Assert.Equal([0, 0, 20, 20, 80, 320, 0], sessions.Select(session =>
        {
            window.Adapt(session);
            return window.Size;
        }).ToList());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(100_000)]
    public async Task ForwardedMessage_IsFoundOnlyIfTheHubHasIt(ulong spacing)
    {
        ulong[] stored = [3, 4, 5, 7, 8, 20];
        var hub = new Hub([.. stored.Select((sequence, index) => (((ulong)index * spacing) + 1, ForwardedId.Add(Outbox, Message(sequence))))]);
        await using var api = new RemoteApi(hub, "API", "_INBOX", new FakeTimeProvider());
        var continued = new HubSearch(api, Outbox);
        for (var sequence = 1UL; sequence < 23; sequence++)
        {
            Assert.Equal(stored.Contains(sequence), await new HubSearch(api, Outbox).HasAsync(Message(sequence), TestContext.Current.CancellationToken));
            Assert.Equal(stored.Contains(sequence), await continued.HasAsync(Message(sequence), TestContext.Current.CancellationToken));
        }

        Assert.False(await new HubSearch(api, Outbox + 1).HasAsync(Message(4), TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task ForwardedMessage_IsFoundInAStreamThatWasCreatedAgainSinceTheLastSearch()
    {
        (ulong, byte[])[] stored = [(100, ForwardedId.Add(Outbox, Message(1))), (101, ForwardedId.Add(Outbox, Message(2)))];
        await using var api = new RemoteApi(new Hub(stored), "API", "_INBOX", new FakeTimeProvider());
        var search = new HubSearch(api, Outbox);
        Assert.True(await search.HasAsync(Message(1), TestContext.Current.CancellationToken));
        search.End();

        (stored[0], stored[1]) = ((1, ForwardedId.Add(Outbox, Message(3))), (2, ForwardedId.Add(Outbox, Message(4))));

        Assert.True(await search.HasAsync(Message(3), TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task ForwardedMessagesThatTheHubLacks_CostTwoRequestsForTheirSubject()
    {
        var hub = new Hub([(1, ForwardedId.Add(Outbox, Message(1)))]);
        await using var api = new RemoteApi(hub, "API", "_INBOX", new FakeTimeProvider());
        var search = new HubSearch(api, Outbox);
        for (var sequence = 2UL; sequence < 300; sequence++)
        {
            Assert.False(await search.HasAsync(Message(sequence), TestContext.Current.CancellationToken));
        }

        Assert.Equal(2, hub.RequestCount);
    }

    [Fact]
    public void ForwardedMessage_HasTheLeafsId_KeepsItsPublishers_AndLosesItsExpectations()
    {
        var headers = "NATS/1.0\r\nNats-Msg-Id: own\r\nBayou-Forwarded: abc.1.9\r\nNats-Expected-Last-Sequence: 4\r\n\r\n"u8.ToArray();
        Assert.Equal(
            "NATS/1.0\r\nNats-Msg-Id: abc.5.9\r\nBayou-Publisher-Msg-Id: own\r\n\r\n",
            Encoding.ASCII.GetString(ForwardedId.Add(Outbox, Message(5) with { Headers = headers })));
    }

    private static StoredMessage Message(ulong sequence) => new(sequence, 9, "sales", [], []);

    /// <summary>Answers requests about one stream with one subject, and permits no consumers.</summary>
    private sealed class Hub((ulong Sequence, byte[] Headers)[] messages) : IRemoteConnection, IAsyncDisposable
    {
        private Action<ReceivedMessage>? _handler;

        public int RequestCount { get; private set; }

        public Task<IAsyncDisposable> SubscribeAsync(string subject, Action<ReceivedMessage> handler)
        {
            _handler ??= handler;
            return Task.FromResult<IAsyncDisposable>(this);
        }

        public Task<bool> PublishAsync(string subject, string? replyTo, byte[] payload, params (string Name, string Value)[] headers)
        {
            if (subject.StartsWith("API.CONSUMER.", StringComparison.Ordinal))
            {
                return Task.FromResult(false);
            }

            RequestCount++;
            var found = JsonElement.Parse(payload).TryGetProperty("seq", out var from)
                ? Array.Find(messages, message => message.Sequence >= from.GetUInt64())
                : messages[^1];
            var answer = subject == "API.STREAM.NAMES" ? """{"streams":["S"]}"""
                : found.Sequence == 0 ? """{"error":{"code":404,"err_code":10037,"description":"no message found"}}"""
                : $$"""{"message":{"seq":{{found.Sequence}},"hdrs":"{{Convert.ToBase64String(found.Headers)}}"} }""";
            _handler!(new ReceivedMessage(Encoding.ASCII.GetBytes(replyTo!), [], [], Encoding.ASCII.GetBytes(answer)));
            return Task.FromResult(true);
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
