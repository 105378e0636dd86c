using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Backups;

/// <summary>
/// Reads the messages of one channel as they are stored, encrypted or not. Trimming continues meanwhile: if a trim overtakes the reading, the trimmed messages
/// are left out, and the state is captured again.
/// </summary>
/// <param name="source">The cluster.</param>
/// <param name="channel">The channel.</param>
/// <param name="write">Takes batches that were read.</param>
internal sealed class ChannelBackup(IBackupSource source, SavedChannel channel, Func<ReadOnlyMemory<byte>, Task> write)
{
    private readonly BatchOrder _order = new(channel.Name);
    private ulong _next;

    /// <summary>Pieces of an earlier backup that need not be read, in the order of their sequences, and what takes them in place of their batches.</summary>
    public (IReadOnlyList<Piece> Pieces, Func<Piece, Task>? Take) Kept { get; init; } = ([], null);

    /// <summary>Passes all messages on, and returns the state that goes with them.</summary>
    public async Task<ReadOnlyMemory<byte>> CopyAsync(ReadOnlyMemory<byte> captured)
    {
        var state = ChannelStateMachine.Restore(captured.Span);

        // A stream begins with the trimmed messages that it keeps for their ids.
        _next = channel.KeepsIds ? 1 : state.FirstSequence;
        foreach (var piece in Kept.Pieces)
        {
            await ReadToAsync(piece.First - 1);
            await Kept.Take!(piece);
            _order.Note(new SequenceRange(piece.First, piece.Last));
            _next = piece.Last + 1;
        }

        while (true)
        {
            await ReadToAsync(state.LastSequence);
            if (_order.CountMissing(state) == 0)
            {
                return captured;
            }

            if (await source.CaptureAsync(channel.Name, channel.Group) is not { IsEmpty: false } later)
            {
                // The channel was deleted while it was read, so it is empty in the backup.
                state.Apply(new ChannelCommand { Trim = new Trim { FirstSequence = state.LastSequence + 1, Bytes = state.Bytes } });
                return state.Save();
            }

            (captured, state) = (later, ChannelStateMachine.Restore(later.Span));
            _next = Math.Max(_next, state.FirstSequence);
        }
    }

    private async Task ReadToAsync(ulong last)
    {
        while (_next <= last)
        {
            var messages = await source.ReadAsync(channel.Name, channel.Group, _next, last);
            if (messages.IsEmpty)
            {
                _next = last + 1;
                return;
            }

            await write(_order.Take(messages, last));
            _next = _order.Next;
        }
    }
}
