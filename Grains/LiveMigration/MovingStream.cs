using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.MirrorsAndSources;
using Bayou.Grains.Streams;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.LiveMigration;

/// <summary>
/// Makes a stream that this silo leads hold what its namesake on the old server, or in its old cluster, holds. The stream has no limits of its own meanwhile:
/// it sees removals later than new messages, and would drop what the other one has kept.
/// </summary>
internal sealed class MovingStream(ChannelReplica channel, TimeProvider time)
{
    private const int MaxRemovedPerEntry = 10_000;

    /// <summary>The pause after a search for removed messages, in multiples of its duration, so that it does not keep the old server busy.</summary>
    private const int SearchPause = 2;

    private OldState? _reached;
    private (long End, TimeSpan Duration) _search;

    /// <inheritdoc cref="StreamCopy.KeepsIds"/>
    public bool KeepsIds { get; init; }

    /// <summary>Whether the other stream has changed since this one was last made equal to it.</summary>
    public bool Lacks(OldStream old) => _reached != old.State;

    /// <summary>Copies new messages and removals.</summary>
    /// <exception cref="IOException">The other stream cannot be read, or is not the one that was copied.</exception>
    public async Task CatchUpAsync(IOldStreams account, OldStream old, CancellationToken end)
    {
        var copy = new StreamCopy(channel) { KeepsIds = KeepsIds };
        await copy.BeginAsync();

        // The copy may have read past the state in the list.
        old = old.State.Last < copy.Last && await account.FindAsync(old.Name, end) is { } newer && newer.Created == old.Created ? newer : old;
        await AppendAsync(account, old, copy, end);
        if (await channel.QueryAsync(static machine => machine.FirstSequence) < old.State.First)
        {
            await RemoveAsync(stream => stream.Purge(SubjectFilter.All, old.State.First, keep: 0));
        }

        if (await channel.QueryAsync(machine => machine.CountMessages(1, old.State.Last)) > old.State.Messages)
        {
            if (time.GetElapsedTime(_search.End) < SearchPause * _search.Duration)
            {
                return;
            }

            var begun = time.GetTimestamp();
            await RemoveAsync(account.ListRemovedAsync(old, end), copy.Last);
            _search = (time.GetTimestamp(), time.GetElapsedTime(begun));
        }

        _reached = old.State;
    }

    private static IOException Diverged() => new("the other server has lost messages that are here; delete the stream here to have it copied again");

    /// <summary>Begins with the last message that is here, which exposes a server that has lost it and has used its sequence again.</summary>
    private async Task AppendAsync(IOldStreams account, OldStream old, StreamCopy copy, CancellationToken end)
    {
        var (last, lastTimestamp) = await channel.QueryAsync(static machine => (machine.LastSequence, machine.LastTimestamp));
        await foreach (var messages in account.ReadAsync(old, old.State.Last >= last ? Math.Max(1, last) - 1 : throw Diverged(), end))
        {
            if (messages[0].Sequence == last && messages[0].Timestamp > lastTimestamp)
            {
                throw Diverged();
            }

            if (Array.FindAll(messages, message => message.Sequence > copy.Last) is { Length: > 0 } missing)
            {
                RequireMoving(channel.Stream);
                await copy.AppendAsync(missing);
            }
        }

        if (copy.Last < old.State.Last)
        {
            RequireMoving(channel.Stream);
            await copy.SkipAsync(old.State.Last, old.State.LastTimestamp);
        }
    }

    private async Task RemoveAsync(IAsyncEnumerable<SequenceRange> removed, ulong last)
    {
        List<(byte[] Subject, ulong Sequence)> due = [];
        using var reader = new RecordReader(channel.OpenReader());
        await foreach (var range in removed)
        {
            for (var sequence = channel.NextHeld(range.First); sequence <= Math.Min(range.Last, last); sequence = channel.NextHeld(sequence + 1))
            {
                if (reader.TryRead(sequence, out var record))
                {
                    due.Add((channel.Subjects.Of(record).ToArray(), sequence));
                }

                if (due.Count >= MaxRemovedPerEntry)
                {
                    await FlushAsync();
                }
            }
        }

        await FlushAsync();

        async Task FlushAsync()
        {
            await RemoveAsync(stream => (ulong)due.Count(message => stream.Remove(message.Subject, message.Sequence)));
            due.Clear();
        }
    }

    /// <summary>Asks at the moment of the proposal whether the stream is still moving in: a finished one has messages of its own.</summary>
    private Task<ulong> RemoveAsync(Func<StreamTail, ulong> remove) =>
        channel.RemoveAsync(stream => stream.Settings.Allows(StreamUse.Load) ? remove(stream) : 0);

    private static void RequireMoving(StreamSettings? stream)
    {
        if (stream?.Allows(StreamUse.Load) != true)
        {
            throw new OperationCanceledException("The stream is finished.");
        }
    }
}
