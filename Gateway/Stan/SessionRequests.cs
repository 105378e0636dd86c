using System.Collections.Concurrent;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Stan.Wire;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Calls;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Stan;

/// <summary>Answers connect, ping and close.</summary>
internal sealed class SessionRequests(
    StanSubjects subjects, SessionCache sessions, InternalPublishers replies, IGrainFactory grains, Task serving, TimeProvider time, ILogger logger)
{
    /// <summary>The protocol version that has pings and connIDs; older clients get none of the ping fields.</summary>
    private const int PingProtocol = 1;

    /// <summary>Below the shortest ping interval of a client, one second.</summary>
    private static readonly TimeSpan LongestLookup = TimeSpan.FromMilliseconds(500);

    /// <summary>The sessions whose grains are being told of a ping. In an outage that takes long, and further pings have nothing to add.</summary>
    private readonly ConcurrentDictionary<ConnId, bool> _telling = new();

    /// <summary>Whether other partitions answer a connect too. A client may drop its inbox at the first answer, which says nothing about its session.</summary>
    public bool IsPartitioned { get; init; }

    public async Task ConnectAsync(StreamingRequest request)
    {
        if (!TryParse(Wire.ConnectRequest.Parser, request.Payload, out var connect) || !request.MayNameInbox(connect.HeartbeatInbox))
        {
            request.Answer(new ConnectResponse { Error = StanErrors.InvalidConnect });
            return;
        }

        if (!StanNames.IsClientId(connect.ClientID))
        {
            request.Answer(new ConnectResponse { Error = StanErrors.InvalidClientId });
            return;
        }

        var client = sessions.Keys.Client(connect.ClientID);
        var connId = sessions.Keys.Connection(connect.ConnID.Span);
        var heartbeatInbox = sessions.Keys.Inbox(connect.HeartbeatInbox);
        var asked = new Grains.Interfaces.Messages.ConnectRequest
        {
            HeartbeatInbox = heartbeatInbox,
            ConnId = connId,
            Protocol = connect.Protocol,
            PingInterval = connect.PingInterval,
            PingMaxOut = connect.PingMaxOut,
            User = request.Sender.User,
            IsRestricted = request.Sender.IsRestricted,
        };
        var hasHeartbeats = replies.Reaches(connect.HeartbeatInbox);
        if (IsAbandoned(request))
        {
            return;
        }

        var opening = LeaderCalls.RetryAsync(time, () => grains.GetGrain<IClientGrain>(client.Value).ConnectAsync(asked));
        ConnectResult result;
        try
        {
            result = await opening.WaitAsync(request.GivenUp);
        }
        catch (OperationCanceledException)
        {
            _ = EndAsync(client, opening);
            throw;
        }

        if (result.Error is { } error)
        {
            request.Answer(new ConnectResponse { Error = error });
            return;
        }

        // Close the session if the client has given up, because it will try again under the same id.
        if (IsAbandoned(request) || (hasHeartbeats && !replies.Reaches(connect.HeartbeatInbox)))
        {
            await EndAsync(client, opening);
            return;
        }

        sessions.Add(new SessionInfo(client, result.Session, connId, heartbeatInbox, request.Sender.User));
        request.Connection.OnSessionOpened(client, result.Session);
        request.Answer(Welcome(connect));
    }

    private bool IsAbandoned(StreamingRequest request) => !IsPartitioned && request.IsAbandoned;

    /// <summary>Closes a session that its client no longer waits for, if it gets opened at all.</summary>
    private async Task EndAsync(ClientId client, Task<ConnectResult> opening)
    {
        try
        {
            var opened = await opening;
            if (opened.Error is null)
            {
                await LeaderCalls.RetryAsync(time, () => grains.GetGrain<IClientGrain>(client.Value).CloseAsync(opened.Session));
            }
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            // The session stays open. When the next client connects with this id, the old one does not answer and is replaced.
            StreamingLog.SessionLeft(logger, exception, client);
        }
    }

    public async Task PingAsync(StreamingRequest request)
    {
        if (!TryParse(Ping.Parser, request.Payload, out var ping) || ping.ConnID.IsEmpty)
        {
            return;
        }

        var connId = sessions.Keys.Connection(ping.ConnID.Span);
        var isReplaced = !sessions.Knows(connId) && await IsReplacedAsync(connId);
        request.Answer(new PingResponse { Error = isReplaced ? StanErrors.ClientReplaced : string.Empty });
        if (isReplaced || !serving.IsCompleted || !_telling.TryAdd(connId, true))
        {
            return;
        }

        try
        {
            if (await sessions.FindAsync(connId, request.GivenUp) is { } session)
            {
                var cached = new SessionInfo(session.Client, session.Epoch, connId, HeartbeatInbox: "");
                await LeaderCalls.RetryAsync(time, () => grains.GetGrain<IClientGrain>(session.Client.Value).PingAsync(cached), request.GivenUp);
            }
        }
        finally
        {
            _telling.TryRemove(connId, out _);
        }
    }

    /// <summary>
    /// True only if the client has certainly been replaced. While the cluster cannot tell, as in the first moments after a silo was lost, the client counts as
    /// alive: after a few unanswered pings it would give up for good.
    /// </summary>
    private async Task<bool> IsReplacedAsync(ConnId connId)
    {
        if (!serving.IsCompleted)
        {
            return false;
        }

        try
        {
            return await sessions.FindAsync(connId).WaitAsync(LongestLookup, time) is null;
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            return false;
        }
    }

    public async Task CloseAsync(StreamingRequest request)
    {
        if (!TryParse(CloseRequest.Parser, request.Payload, out var close))
        {
            request.Answer(new CloseResponse { Error = StanErrors.InvalidClose });
            return;
        }

        await request.Connection.WhenAcksDeliveredAsync().WaitAsync(request.GivenUp);

        // The request names no connID. Over the connection of a session that was replaced it is meant for that session, not for its successor; over any other
        // connection it closes the session that currently holds the client id, as STAN does.
        var client = sessions.Keys.Client(close.ClientID);
        var expected = request.Connection.SessionOf(client);
        if (request.Sender.IsRestricted && await sessions.FindAsync(client, request.GivenUp) is { } session)
        {
            if (!request.Sender.MayChange(session))
            {
                request.Answer(new CloseResponse { Error = StanErrors.UnknownClient });
                return;
            }

            expected ??= session.Epoch;
        }

        var isClosed = StanNames.IsClientId(close.ClientID)
            && await LeaderCalls.RetryAsync(time, () => grains.GetGrain<IClientGrain>(client.Value).CloseAsync(expected), request.GivenUp);
        if (isClosed)
        {
            request.Connection.OnSessionClosed(client);
        }

        request.Answer(new CloseResponse { Error = isClosed ? string.Empty : StanErrors.UnknownClient });
    }

    internal static bool TryParse<T>(MessageParser<T> parser, byte[] payload, out T message)
        where T : class, IMessage<T>, new()
    {
        try
        {
            message = parser.ParseFrom(payload);
            return true;
        }
        catch (InvalidProtocolBufferException)
        {
            message = new T();
            return false;
        }
    }

    private ConnectResponse Welcome(Wire.ConnectRequest connect)
    {
        var response = new ConnectResponse
        {
            PubPrefix = subjects.PublishPrefix,
            SubRequests = subjects.Subscribe,
            UnsubRequests = subjects.Unsubscribe,
            CloseRequests = subjects.Close,
            SubCloseRequests = subjects.SubscriptionClose,
            Protocol = PingProtocol,
        };
        if (connect.Protocol >= PingProtocol)
        {
            response.PingRequests = subjects.Pings;
            response.PingInterval = connect.PingInterval;
            response.PingMaxOut = connect.PingMaxOut;
        }

        return response;
    }
}
