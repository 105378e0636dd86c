using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Backups;

/// <summary>
/// Reads one channel for a backup: its state, and its messages as they are stored, encrypted or not. A pinned channel stays as it was. Any other changes while
/// it is read, and so does one whose pin has ended. If messages of the state are gone by then, a later state is captured.
/// </summary>
/// <param name="source">The cluster.</param>
/// <param name="channel">The channel.</param>
internal sealed class ChannelBackup(IBackupSource source, SavedChannel channel)
{
    private readonly BatchOrder _order = new(channel.Name);
    private string? _pin = channel.Pin.Length > 0 ? channel.Pin : null;
    private ChannelStateMachine? _state;
    private ReadOnlyMemory<byte> _captured;
    private ulong _next;

    public ChannelStateMachine State => _state ?? throw new InvalidOperationException("The channel has not been captured.");

    /// <summary>Whether the channel was pinned, and its state is a later one.</summary>
    public bool IsLate => _pin is null && channel.Pin.Length > 0;

    /// <summary>Whether it is a channel that a restore has not finished. A stream shows that by its phase, before it is read.</summary>
    public bool IsHalfRestored => channel.MustBeOpen && _state?.Mirror == MirrorStage.Copying;

    /// <summary>Reads the state; false if the channel has been deleted.</summary>
    public async Task<bool> CaptureAsync()
    {
        var captured = await source.CaptureAsync(channel.Name, channel.Group, _pin);
        if (captured.IsEmpty && _pin is not null)
        {
            _pin = null;
            captured = await source.CaptureAsync(channel.Name, channel.Group, pin: null);
        }

        if (!captured.IsEmpty)
        {
            (_captured, _state) = (captured, ChannelStateMachine.Restore(captured.Span));
        }

        return !captured.IsEmpty;
    }

    public Task<ReadOnlyMemory<byte>> ReadAsync(ulong first, ulong last) => source.ReadAsync(channel.Name, channel.Group, first, last, _pin);

    /// <summary>Passes all messages on, and returns the state that goes with them, as a backup has it.</summary>
    /// <param name="write">Takes batches that were read.</param>
    /// <param name="kept">Pieces of an earlier backup that need not be read, in the order of their sequences.</param>
    /// <param name="keep">Takes these in place of their batches.</param>
    public async Task<byte[]> CopyAsync(Func<ReadOnlyMemory<byte>, Task> write, IEnumerable<Piece>? kept = null, Func<Piece, Task>? keep = null)
    {
        // A stream begins with the trimmed messages that it keeps for their ids.
        _next = channel.KeepsIds ? 1 : State.FirstSequence;
        foreach (var piece in kept ?? [])
        {
            await ReadToAsync(piece.First - 1, write);
            await keep!(piece);
            _order.Note([new SequenceRange(piece.First, piece.Last)], piece.Digest);
            _next = piece.Last + 1;
        }

        await ReadToAsync(State.LastSequence, write);
        while (_order.CountMissing(State) > 0 || _order.CountEmpty(State) > 0)
        {
            // The next state knows of every removal that was met so far, so these are no reason for another round.
            _order.ForgetEmpty();
            var before = _captured;
            _pin = null;
            if (!await CaptureAsync())
            {
                // The channel was deleted while it was read, so it is empty in the backup.
                State.Apply(new ChannelCommand { Trim = new Trim { FirstSequence = State.LastSequence + 1, Bytes = State.Bytes } });
                return _order.Seal(State.Save());
            }

            if (_captured.Span.SequenceEqual(before.Span) && _order.CountMissing(State) > 0)
            {
                throw new ChannelNotReadException($"its server counts {_order.CountMissing(State)} messages that it cannot read");
            }

            _next = Math.Max(_next, State.FirstSequence);
            await ReadToAsync(State.LastSequence, write);
        }

        return _order.Seal(_captured.Span);
    }

    private async Task ReadToAsync(ulong last, Func<ReadOnlyMemory<byte>, Task> write)
    {
        while (_next <= last)
        {
            var messages = await ReadAsync(_next, last);
            if (messages.IsEmpty)
            {
                _next = last + 1;
                return;
            }

            await write(_order.Take(messages, last));
            _next = Math.Max(_next + 1, _order.Next);
        }
    }
}
