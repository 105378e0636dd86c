using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Events;

/// <summary>Publishes an account's advisories about its streams and consumers.</summary>
internal sealed class Advisories(InternalPublishers replies, string account, string? domain, TimeProvider time)
{
    private const string Prefix = "$JS.EVENT.ADVISORY.";

    /// <summary>The system account, which hears of leaders, lost quorums and abandoned batches too; null if it is this account.</summary>
    public Advisories? SystemAccount { get; init; }

    /// <summary>Announces that a stream or a consumer was created, updated or deleted.</summary>
    public void Tell(AdvisoryAction action, string stream, string? consumer = null)
    {
        var what = action switch { AdvisoryAction.Create => "CREATED", AdvisoryAction.Modify => "UPDATED", _ => "DELETED" };
        Send(what, Create(consumer is null ? "stream_action" : "consumer_action", stream, consumer) with { Action = action });
    }

    /// <summary>Announces a change of a consumer's pause or pin, or that it has expired.</summary>
    public void Tell(ConsumerSettings consumer, ConsumerEvent what, ConsumerPin? pin)
    {
        var (stream, name) = (consumer.Stream, consumer.Name);
        switch (what)
        {
            case ConsumerEvent.Paused or ConsumerEvent.Resumed:
                var until = SettingsCodec.ConfigOf(consumer).PauseUntil ?? new ExactTime(UnixTime.FromNanoseconds(consumer.PausedUntil));
                Send("PAUSE", Create("consumer_pause", stream, name) with { Paused = what == ConsumerEvent.Paused, PauseUntil = until });
                break;
            case ConsumerEvent.Pinned:
                Send("PINNED", Create("consumer_group_pinned", stream, name) with { Account = account, Group = pin!.Group, PinnedId = pin.Id });
                break;
            case ConsumerEvent.Expired:
                Tell(AdvisoryAction.Delete, stream, name);
                break;
            default:
                var reason = what == ConsumerEvent.PinTimedOut ? "timeout" : "admin";
                Send("UNPINNED", Create("consumer_group_unpinned", stream, name) with { Account = account, Group = pin!.Group, Reason = reason });
                break;
        }
    }

    /// <summary>Announces an event that nats-server does not know.</summary>
    public void Tell(StreamEvent what)
    {
        var name = what.Kind == StreamEventKind.SetAside ? "msg_set_aside" : "origin_replaced";
        Send(name.ToUpperInvariant(), Create($"stream_{name}", what.Stream) with
        {
            Account = account,
            Origin = what.Origin,
            StreamSeq = what.Sequence > 0 ? what.Sequence : null,
            Count = what.Count > 0 ? what.Count : null,
            Reason = what.Reason,
        });
    }

    /// <summary>Announces that a message stays in its stream because the dead letter stream refuses it.</summary>
    public void TellLetterRefused(ConsumerSettings consumer, ulong sequence, string reason) => Send(
        "DEAD_LETTER_REFUSED",
        Create("dead_letter_refused", consumer.Stream, consumer.Name) with
        {
            StreamSeq = sequence,
            Reason = $"stream {consumer.DeadLetters} does not take the dead letter: {reason}",
        });

    /// <summary>Announces that a stream has the name, or some subjects, of an older one in another cluster.</summary>
    public void TellConflict(string stream, string cluster, string reason) =>
        SendToBoth("CONFLICT", Create("stream_conflict", stream, consumer: null) with { Account = account, Cluster = cluster, Reason = reason });

    /// <summary>Announces that an atomic batch was given up before its commit.</summary>
    public void TellAbandoned(string stream, string batch, string reason) =>
        SendToBoth("BATCH_ABANDONED", Create("stream_batch_abandoned", stream, consumer: null) with { Account = account, Batch = batch, Reason = reason });

    /// <summary>Announces an API request with its answer, and who asked.</summary>
    public void Audit(ApiCall call, byte[] answer, string server)
    {
        if (IsHeard("API"))
        {
            Publish("API", Create("api_audit", stream: null) with
            {
                Server = server,
                Client = call.DescribeClient(),
                Subject = call.Subject,
                Request = Optional.Of(Encoding.UTF8.GetString(call.Body)),
                Response = Encoding.UTF8.GetString(answer),
            });
        }
    }

    /// <summary>Prepares the announcement that a client has refused or terminated a message; null if no client would hear it.</summary>
    public Action? PrepareRefusal(string stream, string consumer, AckNumbers numbers, bool isTerminated, ReadOnlySpan<byte> reason)
    {
        var (what, text) = (isTerminated ? "MSG_TERMINATED" : "MSG_NAKED", isTerminated && !reason.IsEmpty ? Encoding.UTF8.GetString(reason) : null);
        return !IsHeard($"CONSUMER.{what}.{stream}.{consumer}") ? null : () => Send(what, Create(isTerminated ? "terminated" : "nak", stream, consumer) with
        {
            ConsumerSeq = numbers.ConsumerSequence,
            StreamSeq = numbers.StreamSequence,
            Deliveries = numbers.DeliveryCount,
            Reason = text,
        });
    }

    /// <summary>Announces the start of a backup, which has a state, or of a restore. The result announces the end, with the bytes of a restore.</summary>
    public Action<long?> TellTransfer(string stream, ApiCall call, StreamState? state)
    {
        var (kind, start, client) = (state is null ? "restore" : "snapshot", time.GetUtcNow(), call.DescribeClient());
        Send($"{kind.ToUpperInvariant()}_CREATE", Create($"{kind}_create", stream) with { Client = client, State = state });
        return bytes => Send(
            $"{kind.ToUpperInvariant()}_COMPLETE",
            Create($"{kind}_complete", stream) with { Client = client, Start = start, End = time.GetUtcNow(), Bytes = bytes });
    }

    /// <summary>Announces that a stream or one of its consumers has a new leader or, if <paramref name="isLost"/>, has lost its quorum.</summary>
    public void TellLeadership(string stream, string? consumer, GroupStats group, bool isLost)
    {
        var what = isLost ? "quorum_lost" : "leader_elected";
        SendToBoth(what.ToUpperInvariant(), Create($"{(consumer is null ? "stream" : "consumer")}_{what}", stream, consumer) with
        {
            Account = account,
            Leader = isLost ? null : group.Leader,
            Replicas = PeerInfo.Of(group),
        });
    }

    /// <summary>Announces a new leader of the metadata.</summary>
    public void TellLeader(GroupStats group, string? cluster) => Publish(
        "DOMAIN.LEADER_ELECTED",
        Create("domain_leader_elected", stream: null) with { Leader = group.Leader, Replicas = PeerInfo.Of(group), Cluster = cluster });

    public void TellRemoved(string server, string? cluster) =>
        Publish("SERVER.REMOVED", Create("server_removed", stream: null) with { Server = server, ServerId = SubjectNames.Hash(server), Cluster = cluster });

    public void TellOutOfSpace(ServerIdentity server, string? cluster) =>
        Publish("SERVER.OUT_OF_STORAGE", Create("server_out_of_space", stream: null) with { Server = server.Name, ServerId = server.Id, Cluster = cluster });

    private bool IsHeard(string subject) => replies.Reaches(Prefix + subject);

    private Advisory Create(string type, string? stream, string? consumer = null) => new()
    {
        Type = $"io.nats.jetstream.advisory.v1.{type}",
        Id = Chance.NewGuid().ToString("N"),
        Timestamp = time.GetUtcNow(),
        Stream = stream,
        Consumer = consumer,
        Domain = domain,
    };

    private void Send(string what, Advisory advisory) =>
        Publish(advisory.Consumer is { } consumer ? $"CONSUMER.{what}.{advisory.Stream}.{consumer}" : $"STREAM.{what}.{advisory.Stream}", advisory);

    private void SendToBoth(string what, Advisory advisory)
    {
        Send(what, advisory);
        SystemAccount?.Send(what, advisory);
    }

    private void Publish(string subject, Advisory advisory)
    {
        if (IsHeard(subject))
        {
            replies.SendWithHeaders(Prefix + subject, headers: [], ApiJson.Write(advisory));
        }
    }
}

/// <summary>A request to the API.</summary>
/// <param name="Subject">The subject, without a domain.</param>
/// <param name="Body">The body.</param>
/// <param name="DescribeClient">Describes the client that asked; null for a client of another server.</param>
internal sealed record ApiCall(string Subject, byte[] Body, Func<RequestInfo?> DescribeClient)
{
    /// <summary>Whether the request is counted and gets an audit event.</summary>
    public bool IsAudited { get; init; } = true;

    /// <summary>Where its sender may publish; null for everywhere.</summary>
    public WriteRights? Rights { get; init; }

    /// <summary>Whether the request requires an API level that this server lacks.</summary>
    public bool NeedsHigherLevel { get; init; }

    /// <summary>The number of clusters that have passed the request on.</summary>
    public int Hops { get; init; }

    /// <summary>How long the cluster that has passed the request on waits for the answer; null for a request of a client here.</summary>
    public TimeSpan? TimeLeft { get; init; }

    /// <summary>Takes an answer that is due before the request's work is done; null to send it to the reply subject.</summary>
    public Action<byte[]>? Answer { get; init; }
}
