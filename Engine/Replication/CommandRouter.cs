using Bayou.Links;
using Bayou.Records;
using Bayou.Records.Retries;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;
using Google.Protobuf;

namespace Bayou.Replication;

/// <summary>
/// Brings commands for a group to the silo that leads it, and the results back. A command that found no leader is retried until its time is up. If a command's
/// outcome is unknown, that is reported, and the caller checks the state before it goes on.
/// </summary>
internal sealed class CommandRouter(ReplicaServices services, Func<GroupId, Replica?> find, Func<GroupId, ReplicaWorker> workerOf)
{
    private readonly AwaitedReplies<ulong, CommandResult> _asked = new();
    private ulong _nextRequest = services.Peers.Current.FirstRequest;

    /// <summary>Completed with the encoded result of the command.</summary>
    /// <exception cref="ReplicaUnavailableException">No leader was found in time, or the outcome of the command is unknown.</exception>
    public async Task<ReadOnlyMemory<byte>> ProposeAsync(GroupId group, ReadOnlyMemory<byte> command, Func<object?, byte[]> encode)
    {
        var times = CallTimes.Of(services.Time);
        var (deadline, pauses) = (services.Now + times.RetryTime.Ticks, times.CallPauses());
        if (find(group)?.KnownLeader is { } known && known != services.Peers.Current.NameOf(services.Peers.Current.Own)
            && await TryAskAsync(known, group, command) is { } answer)
        {
            // Sent straight to the known leader, so that consecutive commands arrive in order.
            return answer;
        }

        while (true)
        {
            RequireTime();
            ReplicaUnavailableException failure;
            try
            {
                return encode(await Local(group).ProposeAsync(command));
            }
            catch (ReplicaUnavailableException exception) when (exception.Reason != ReplicaUnavailability.Unknown)
            {
                failure = exception;
            }

            if (failure.Leader is { } leader && await TryAskAsync(leader, group, command) is { } result)
            {
                return result;
            }

            if (services.Now >= deadline)
            {
                throw failure;
            }

            await Task.Delay(pauses.Next(), services.Time);
        }
    }

    /// <summary>Proposes a command from another silo that takes this one for the leader. Any thread.</summary>
    public void OnCommand(SiloNumber from, Command command, Func<object?, byte[]> encode)
    {
        var group = new GroupId(command.Group);
        if (find(group) is { } replica)
        {
            replica.Post(new RemoteCommand(replica, from, command, encode));
        }
    }

    /// <summary>Completes the forwarded command that a result answers. Any thread.</summary>
    public void OnResult(CommandResult result) => _asked.Answer(result.Request, result);

    /// <summary>Keeps a command from taking effect after its client has had an error.</summary>
    private static void RequireTime()
    {
        if (RequestDeadline.Passed.IsCancellationRequested)
        {
            throw new ReplicaUnavailableException("The request has waited for a leader as long as it may.") { Reason = ReplicaUnavailability.NoQuorum };
        }
    }

    private Replica Local(GroupId group) =>
        find(group) ?? throw new ReplicaUnavailableException("This server has no replica of the group yet.") { Reason = ReplicaUnavailability.NoQuorum };

    /// <summary>Sends a command to the presumed leader and returns the result; null if that silo is not alive, or does not lead after all.</summary>
    private async Task<ReadOnlyMemory<byte>?> TryAskAsync(string leader, GroupId group, ReadOnlyMemory<byte> command)
    {
        RequireTime();
        var target = services.Peers.Current.NumberOf(leader);
        if (!services.Liveness.IsAlive(target))
        {
            return null;
        }

        var request = Interlocked.Increment(ref _nextRequest) - 1;
        using var asked = _asked.Expect(request);
        var content = new Command { Group = group.Value, Request = request, Data = ByteString.CopyFrom(command.Span) };
        workerOf(group).Post(new Sending(target, PeerLane.Control, FrameItem.Command, content));
        if (!await asked.Reply.EndsWithinAsync(services.Options.ProposalTimeout + services.Options.Tick, services.Time))
        {
            throw new ReplicaUnavailableException($"Server {leader} was given a command and did not answer.");
        }

        var result = await asked.Reply;
        return result.Outcome switch
        {
            CommandOutcome.Applied => result.Result.Memory,
            CommandOutcome.Refused => null,
            _ => throw new ReplicaUnavailableException("The leader changed while the command was running."),
        };
    }

    /// <summary>A command of another silo, answered over the link.</summary>
    private sealed class RemoteCommand(Replica replica, SiloNumber from, Command command, Func<object?, byte[]> encode) : Proposal(replica)
    {
        public override bool TryPrepare(ulong term, List<ReadOnlyMemory<byte>> commands)
        {
            commands.Add(command.Data.Memory);
            return true;
        }

        public override void Complete(object? result) =>
            Reply(new CommandResult { Outcome = CommandOutcome.Applied, Result = UnsafeByteOperations.UnsafeWrap(encode(result)) });

        public override void Fail(ReplicaUnavailableException reason) => Reply(new CommandResult
        {
            Outcome = reason.Reason == ReplicaUnavailability.Unknown ? CommandOutcome.Unknown : CommandOutcome.Refused,
        });

        private void Reply(CommandResult result)
        {
            result.Request = command.Request;
            Replica.Send(from, PeerLane.Control, FrameItem.CommandResult, result);
        }
    }
}
