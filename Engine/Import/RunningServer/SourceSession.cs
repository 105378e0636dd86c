using Bayou.Import.Wire;
using Google.Protobuf;

namespace Bayou.Import.RunningServer;

/// <summary>A client's session at a running server of NATS Streaming.</summary>
public sealed class SourceSession : IAsyncDisposable
{
    private readonly NatsLink _link;
    private readonly string _client;
    private readonly ByteString _connId = ByteString.CopyFromUtf8(NatsLink.NewInbox());
    private ConnectResponse _subjects = new();

    private SourceSession(NatsLink link, string client) => (_link, _client) = (link, client);

    /// <summary>Cancelled when the connection ends, whichever side ended it.</summary>
    public CancellationToken Ended => _link.Ended;

    /// <summary>Opens a session at the first of the servers that accepts it.</summary>
    /// <exception cref="SourceException">No server can be reached, or all refuse.</exception>
    public static async Task<SourceSession> ConnectAsync(IReadOnlyList<Uri> servers, string cluster, string client, CancellationToken cancellation)
    {
        for (var i = 0; ; i++)
        {
            NatsLink? link = null;
            try
            {
                link = await NatsLink.ConnectAsync(servers[i], cancellation);
                var session = new SourceSession(link, client);
                await session.OpenAsync(cluster);
                return session;
            }
            catch (SourceException) when (i < servers.Count - 1)
            {
                await CloseAsync(link);
            }
            catch (Exception)
            {
                await CloseAsync(link);
                throw;
            }
        }
    }

    /// <summary>Subscribes to a channel.</summary>
    /// <exception cref="SourceException">The server refuses.</exception>
    public async Task<LiveSubscription> SubscribeAsync(FeedRequest request)
    {
        var inbox = NatsLink.NewInbox();
        var feed = new LiveSubscription(this, request.Channel, request.MaxInFlight);
        var subscription = await _link.SubscribeAsync(inbox, feed.OnMessage);
        var wanted = new SubscriptionRequest
        {
            ClientId = _client,
            Channel = request.Channel,
            QueueGroup = request.QueueGroup,
            DurableName = request.DurableName,
            Inbox = inbox,
            MaxInFlight = request.MaxInFlight,
            AckWaitSeconds = FeedRequest.AckWaitSeconds,
            StartPosition = FeedRequest.BySequence,
            StartSequence = request.FirstSequence,
        };
        try
        {
            var answer = SubscriptionResponse.Parser.ParseFrom(await _link.RequestAsync(_subjects.Subscribe, wanted.ToByteArray()));
            feed.Begin(subscription, answer.Error.Length == 0
                ? answer.AckInbox
                : throw new SourceException($"Channel {request.Channel} of the other server: {answer.Error}"));
            return feed;
        }
        catch (SourceException)
        {
            // If the server has created the subscription all the same, it finds that the inbox has no subscriber.
            await subscription.DisposeAsync();
            throw;
        }
    }

    /// <summary>Checks that the server still knows the session: a server that has forgotten it sends no notice.</summary>
    /// <exception cref="SourceException">The server does not know the session, or does not answer.</exception>
    public async Task PingAsync() => Check(await _link.RequestAsync(_subjects.Ping, new Ping { ConnId = _connId }.ToByteArray()));

    /// <summary>Closes the session. Durables stay.</summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            if (_subjects.CloseSession.Length > 0 && !Ended.IsCancellationRequested)
            {
                await _link.RequestAsync(_subjects.CloseSession, new ClientDelete { Id = _client }.ToByteArray());
            }
        }
        catch (SourceException)
        {
            // The server finds out by its heartbeats.
        }

        await _link.DisposeAsync();
    }

    internal Task AcknowledgeAsync(string channel, string ackInbox, IEnumerable<ulong> sequences) =>
        _link.PublishAsync(ackInbox, sequences.Select(sequence => new Acknowledgement { Channel = channel, Sequence = sequence }.ToByteArray()));

    /// <summary>Ends a subscription; a durable stays.</summary>
    internal async Task CloseAsync(string channel, string ackInbox, IAsyncDisposable subscription)
    {
        await subscription.DisposeAsync();
        var request = new EndSubscription { ClientId = _client, Channel = channel, Inbox = ackInbox };
        await _link.RequestAsync(_subjects.CloseSubscription, request.ToByteArray());
    }

    private static async ValueTask CloseAsync(NatsLink? link)
    {
        if (link is not null)
        {
            await link.DisposeAsync();
        }
    }

    private static void Check(byte[] answer)
    {
        if (Response.Parser.ParseFrom(answer).Error is { Length: > 0 } error)
        {
            throw new SourceException($"The other server: {error}");
        }
    }

    private async Task OpenAsync(string cluster)
    {
        var heartbeats = NatsLink.NewInbox();
        await _link.SubscribeAsync(heartbeats, message => message.ReplyTo is { } inbox ? _link.PublishAsync(inbox, [[]]) : Task.CompletedTask);
        var request = new ConnectRequest { ClientId = _client, HeartbeatInbox = heartbeats, Protocol = 1, ConnId = _connId, PingInterval = 5, PingMaxOut = 3 };
        var answer = ConnectResponse.Parser.ParseFrom(await _link.RequestAsync($"_STAN.discover.{cluster}", request.ToByteArray()));
        _subjects = answer.Error.Length == 0 ? answer : throw new SourceException($"The other server does not accept client {_client}: {answer.Error}");
    }
}

/// <summary>Request for messages from a channel of a running server.</summary>
public sealed record FeedRequest
{
    /// <summary>The protocol's number for starting at a sequence.</summary>
    internal const int BySequence = 3;

    /// <summary>Longer than the processing of any message takes.</summary>
    internal const int AckWaitSeconds = 60;

    public required string Channel { get; init; }

    /// <summary>Sequence at which a new subscription begins; a durable goes on where it was.</summary>
    public ulong FirstSequence { get; init; }

    /// <summary>Most messages that may be delivered and not yet acknowledged.</summary>
    public required int MaxInFlight { get; init; }

    public string DurableName { get; init; } = "";

    public string QueueGroup { get; init; } = "";
}
