using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;

namespace Bayou.Gateway.JetStream.Streams;

/// <summary>
/// Decides which stream answers a direct get: the named one, or a mirror of it with <c>mirror_direct</c>. A mirror may be behind, and a read must see what was
/// acknowledged. So it answers alone only where its origin cannot, and otherwise only with a message that the origin confirms. Where the origin
/// is in another cluster, asking it would cost the round trip that the mirror is to save, so a mirror answers once it has caught up.
/// </summary>
internal sealed class DirectReads(AccountStreams account, ChannelClient channels, TimeProvider time, MirrorChecks? checks = null)
{
    /// <summary>A mirror that takes longer than this, as while it is cut off from its followers, does not hold up the origin's answer.</summary>
    private static readonly TimeSpan MirrorTimeout = TimeSpan.FromMilliseconds(20);

    private uint _turn;

    /// <summary>The streams that answer under a name, the named one first; empty for none.</summary>
    public async ValueTask<StreamSettings[]> FindAsync(string name)
    {
        StreamSettings[] mirrors = [];
        foreach (var mirror in account.FindMirrors(name))
        {
            if (await account.FindAsync(mirror) is { } found && SettingsCodec.ConfigOf(found).MirrorDirect
                && (account.FindHome(name) is not { } home || await checks!.IsCaughtUpAsync(found, account.SuperCluster!.Calls.Reaches(home))))
            {
                mirrors = [.. mirrors, found];
            }
        }

        try
        {
            return await account.FindAsync(name) is { } origin && origin.Allows(StreamUse.Read) && SettingsCodec.ConfigOf(origin).AllowDirect
                ? [origin, .. mirrors]
                : mirrors;
        }
        catch (Exception exception) when (mirrors.Length > 0 && exception.IsFailedCall())
        {
            // The stream is not known here, and the metadata cannot be asked.
            return mirrors;
        }
    }

    /// <summary>Reads one message, <see cref="StoredMessage.None"/> if none matches, with the stream that has it. Null if all streams are gone.</summary>
    public async ValueTask<(StreamSettings Stream, StoredMessage Message)?> ReadAsync(string name, StreamSettings[] streams, MessageQuery query)
    {
        if (streams is [var only])
        {
            return await channels.ReadAsync(ChannelOf(only), query) is { } found ? (only, found) : null;
        }

        // The streams take turns. In a mirror's turn the content comes from this server, and the origin's leader only says that it has the same.
        var turn = streams[0].Name == name ? (int)(Interlocked.Increment(ref _turn) % streams.Length) : 0;
        var held = turn == 0 ? null : await TryReadHereAsync(streams[turn], query);
        return await AskInOrderAsync(streams, query with { Held = held?.Fingerprint() }) switch
        {
            (_, { IsHeld: true }) => (streams[turn], held!),
            var answer => answer,
        };
    }

    /// <summary>Asks the first stream that is there. Null if all are gone; fails like the last one if none can be reached.</summary>
    public async Task<(StreamSettings Stream, T Answer)?> AskInOrderAsync<T>(StreamSettings[] streams, Func<StreamSettings, Task<T?>> ask)
        where T : class
    {
        foreach (var (place, stream) in streams.Index())
        {
            var isLast = place == streams.Length - 1;
            try
            {
                if ((isLast || !channels.IsAbsent(ChannelOf(stream))) && await channels.UnlessAbsentAsync(ChannelOf(stream), () => ask(stream)) is { } answer)
                {
                    return (stream, answer);
                }
            }
            catch (Exception exception) when (!isLast && exception.IsFailedCall())
            {
                // The next stream answers in its place.
            }
        }

        return null;
    }

    private static ChannelName ChannelOf(StreamSettings stream) => new(stream.Channel);

    private Task<(StreamSettings Stream, StoredMessage Answer)?> AskInOrderAsync(StreamSettings[] streams, MessageQuery query) =>
        AskInOrderAsync(streams, stream => channels.ReadAsync(ChannelOf(stream), query).AsTask());

    private async Task<StoredMessage?> TryReadHereAsync(StreamSettings mirror, MessageQuery query)
    {
        // Whatever is wrong with the mirror shows in its own answers and in the log, and must not fail a read of its origin.
        var read = channels.TryReadHereAsync(ChannelOf(mirror), query).AsTask();
        read.Ignore();
        await ((Task)read).WaitAsync(MirrorTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return read.IsCompletedSuccessfully && await read is { Sequence: > 0 } message ? message : null;
    }
}
