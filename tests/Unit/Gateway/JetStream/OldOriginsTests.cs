using System.Text;
using System.Text.Json;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.JetStream.LiveMigration;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Loading;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>The stream ALL of an old server has three messages. It copies the work queue IN, which has four.</summary>
public sealed class OldOriginsTests : IAsyncDisposable
{
    private const string Source = """ "sources":[{"name":"IN"}] """;
    private const string Refusing = Source + ""","discard":"new" """;

    private static readonly OldStream Origin = new("IN", Created: 100, "{}", new OldState(4, 1, 4, LastTimestamp: 400))
    {
        FirstTimestamp = 200,
        RemovesAcknowledged = true,
    };

    private readonly FakeTimeProvider _time = new();
    private readonly OldServer _server = new();
    private readonly List<RemoteConsumer> _consumers = [];

    [Theory]
    [InlineData(Source, "", 4)]
    [InlineData(Source, ""","lag":1""", 0)]
    [InlineData(Source, ""","lag":1,"seq":2""", 2)]
    [InlineData(Source, ""","seq":5""", 0)]
    [InlineData(Source, ""","seq":2,"filter_subject":"other","lag":1""", 0)]
    [InlineData(Source + ""","max_msg_size":10""", "", 0)]
    [InlineData(Refusing + ""","sealed":true""", "", 0)]
    [InlineData(Refusing + ""","max_msgs":3""", "", 0)]
    [InlineData(Refusing + ""","max_msgs":3""", ""","seq":3""", 3)]
    [InlineData(Refusing + ""","max_bytes":1000""", "", 0)]
    [InlineData(Refusing + ""","max_msgs_per_subject":3,"discard_new_per_subject":true""", "", 0)]
    [InlineData(Refusing + ""","max_msgs_per_subject":3""", "", 4)]
    public async Task Position_IsNeverBehindAMessageThatMayHaveBeenRefused(string settings, string progress, int position)
    {
        _server.Progress = progress;
        Assert.Equal(position == 0 ? [] : [new SourceOffset("IN > >", (ulong)position)], (await ReadAsync(settings, Origin)).Sources);
    }

    /// <summary>The old server shows no lag, as when the account is full.</summary>
    [Theory]
    [InlineData(Source, 0)]
    [InlineData(""" "sources":[{"name":"IN","filter_subject":"a"}] """, 1)]
    public async Task OriginWithANewerMessage_IsAhead_UnlessAFilterMayHaveSkippedIt(string settings, int positionCount) => Assert.Equal(
        positionCount, (await ReadAsync(settings, Origin with { State = new OldState(4, 1, 4, LastTimestamp: 5_000_000_000) })).Sources.Length);

    /// <summary>The consumer was paused behind message 2, so the old server shows no lag.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Position_IsNeverBehindAMessageThatTheConsumerHasNotSent(bool removesAcknowledged)
    {
        _consumers.Add(RemoteApi.Read<RemoteConsumer>(
            JsonElement.Parse("""{"name":"c","config":{"deliver_policy":"all"},"delivered":{"stream_seq":2},"ack_floor":{"stream_seq":2}}""")));
        var handover = await ReadAsync(""" "sources":[{"name":"IN","consumer":{"name":"c"}}] """, Origin with { RemovesAcknowledged = removesAcknowledged });
        Assert.Equal(2UL, Assert.Single(handover.Sources).Sequence);
    }

    [Theory]
    [InlineData(3, 1)]
    [InlineData(4, 0)]
    public async Task StreamThatHasRoomAgain_IsGivenTimeToTakeARefusedMessage(int lastSequence, int positionCount)
    {
        var reading = ReadAsync(Refusing + ""","max_msgs":4""", Origin);
        _server.LastSequence = lastSequence;
        while (!reading.IsCompleted)
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            await Task.Yield();
        }

        Assert.Equal(positionCount, (await reading).Sources.Length);
    }

    /// <summary>The consumer has sent up to message 4, and two are pending.</summary>
    [Theory]
    [InlineData(Source, "src", "ALL", "all", 1, 1)]
    [InlineData(Source, "src", "ALL", "all", 0, 0)]
    [InlineData(Source, "src", "ALL", "by_start_sequence", 0, 2)]
    [InlineData(Source, "src", "OTHER", "all", 1, null)]
    [InlineData(""" "sources":[{"name":"IN","filter_subject":"a"}] """, "src", "ALL", "all", 1, null)]
    [InlineData(""" "sources":[{"name":"IN","consumer":{"name":"c"}}] """, "none", "", "all", 1, 1)]
    [InlineData(""" "mirror":{"name":"IN"} """, "mirror", "ALL", "all", 1, 1)]
    public async Task Copy_ReportsWhatItsOwnConsumerHasPending(string settings, string kind, string owner, string policy, int floor, int? passedTo)
    {
        var config = $$"""{"sourcing":true,"deliver_policy":"{{policy}}","metadata":{"_nats.{{kind}}.acc":"$G","_nats.{{kind}}.stream":"{{owner}}"} }""";
        _consumers.Add(RemoteApi.Read<RemoteConsumer>(JsonElement.Parse(
            $$"""{"name":"c","config":{{config}},"delivered":{"stream_seq":4},"ack_floor":{"stream_seq":{{floor}} },"num_ack_pending":2}""")));
        Assert.Equal(passedTo, (int?)(await ReadAsync(settings, Origin)).Marks.SingleOrDefault()?.PassedTo);
    }

    /// <summary>The copy's last message has the time 300. Older versions renew the creation time of a stream that stays the same.</summary>
    [Theory]
    [InlineData(350, 360, true)]
    [InlineData(350, 200, false)]
    [InlineData(100, 360, false)]
    public async Task OriginThatIsNewerThanTheCopy_IsCopiedFromItsStart(long created, long firstTimestamp, bool isLost)
    {
        var handover = await ReadAsync(Source, Origin with { Created = created, FirstTimestamp = firstTimestamp });
        Assert.Equal((isLost, isLost), (handover.Marks.Any(static mark => mark.Origin == OriginGroups.Lost), handover.Sources is []));
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private async Task<StreamHandover> ReadAsync(string settings, OldStream origin)
    {
        await using var api = new RemoteApi(_server, "API", "inbox", _time);
        var stream = new OldStream("ALL", Created: 0, $$"""{"name":"ALL",{{settings}} }""", new OldState(3, 1, 3, LastTimestamp: 300));
        var all = new Dictionary<string, OldStream?>(StringComparer.Ordinal) { ["ALL"] = stream, ["IN"] = origin };
        return await new OldOrigins("$G", api, (_, _) => Task.FromResult(_consumers)).ReadAsync(stream, all, TestContext.Current.CancellationToken);
    }

    /// <summary>Answers every request with the figures of ALL.</summary>
    private sealed class OldServer : IRemoteConnection, IAsyncDisposable
    {
        private Action<ReceivedMessage>? _inbox;

        public string Progress { get; set; } = "";

        public int LastSequence { get; set; } = 3;

        public Task<IAsyncDisposable> SubscribeAsync(string subject, Action<ReceivedMessage> handler)
        {
            _inbox = handler;
            return Task.FromResult<IAsyncDisposable>(this);
        }

        public Task<bool> PublishAsync(string subject, string? replyTo, byte[] payload, params (string Name, string Value)[] headers)
        {
            var state = $$"""{"messages":3,"bytes":300,"last_seq":{{LastSequence}},"last_ts":"1970-01-01T00:00:00.0000003Z"}""";
            var answer = $$"""{"created":"1970-01-01T00:00:00Z","state":{{state}},"sources":[{"name":"IN"{{Progress}} }]}""";
            _inbox!(new ReceivedMessage(Encoding.UTF8.GetBytes(replyTo!), [], [], Encoding.UTF8.GetBytes(answer)));
            return Task.FromResult(true);
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
