using System.Text;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Metadata.Log;
using Bayou.Records;

namespace Bayou.Grains.Backups;

/// <summary>Reads a backup from its beginning to its end, and checks every byte of it. An <see cref="IOException"/> says what is wrong, and where.</summary>
public sealed class BackupReader
{
    private const string NoBackup = "The file is not a backup of Bayou.";

    private readonly Stream _source;
    private readonly Stream? _copy;
    private readonly BackupHead _head;
    private readonly List<BackupRemark> _found = [];
    private readonly byte[] _header = new byte[BackupPartHeader.Bytes];

    /// <summary>Parts are read into these in turn: one has the part that was returned last, and the other the part after it.</summary>
    private readonly byte[][] _buffers = [[], []];
    private readonly RestoreCheck? _check;
    private int _turn;
    private long _offset;
    private int _channels;
    private long _messages;
    private bool _hasChannels;

    /// <summary>Follows the channel that is being read; null between channels.</summary>
    private BatchOrder? _order;

    /// <summary>The part after the last messages that were returned.</summary>
    private (BackupPart Part, ReadOnlyMemory<byte> Body)? _ahead;

    /// <summary>Reads the head.</summary>
    /// <param name="source">The backup.</param>
    /// <param name="copy">Gets everything that is read.</param>
    /// <param name="check">Checks everything that is read for the server that is to get it.</param>
    public BackupReader(Stream source, Stream? copy = null, RestoreCheck? check = null)
    {
        (_source, _copy, _check) = (source, copy, check);
        _head = ReadStored() is (BackupPart.Head, var head) ? BackupHead.Parser.ParseFrom(head.Span) : throw new IOException(NoBackup);
        check?.Begin(_head);
    }

    /// <summary>Id of the streaming cluster that was backed up.</summary>
    public string ClusterId => ClusterIdOf(_head);

    public DateTimeOffset TakenAt => DateTimeOffset.FromUnixTimeMilliseconds(_head.TakenAt);

    /// <summary>Sentences about what the backup lacks; known once it has been read to its end.</summary>
    public IReadOnlyList<BackupRemark> Remarks => [.. BackupRemarks.Of(End), .. _found];

    /// <summary>The last part; empty until it has been read.</summary>
    internal Generation End { get; private set; } = new();

    /// <summary>The format level that a server needs to restore the backup; 0 if none was written.</summary>
    internal int Level => (int)_head.Level;

    internal BackupHead Head => _head;

    /// <summary>The digest of the channel whose state was read last.</summary>
    internal ulong LastDigest { get; private set; }

    /// <summary>Keys of the wildcard durables.</summary>
    internal IEnumerable<string> WildcardDurables => _head.WildcardDurables;

    /// <summary>Summary of the parts that were read so far.</summary>
    internal BackupSummary Summary => new(_channels, _messages, _offset) { Noun = _hasChannels ? "Channels" : "Streams" };

    /// <summary>Reads the rest.</summary>
    public BackupSummary ReadToEnd()
    {
        while (Read().Part != BackupPart.End)
        {
            // Reading a part checks it and writes it to the copy.
        }

        return Summary;
    }

    internal static string ClusterIdOf(BackupHead head) => head.Level > 0 ? head.Id : head.ClusterId;

    /// <summary>
    /// Reads the next part, whose bytes are valid until the next call. Each sequence comes once, and a state comes only after all the messages that it counts.
    /// </summary>
    internal (BackupPart Part, ReadOnlyMemory<byte> Body) Read()
    {
        var (part, body) = _ahead ?? ReadStored();
        _ahead = null;
        switch (part)
        {
            case BackupPart.Stream or BackupPart.Channel when _order is null:
                _hasChannels |= part == BackupPart.Channel;
                var creation = part == BackupPart.Stream
                    ? CreateChannel.Parser.ParseFrom(body.Span)
                    : new CreateChannel { Name = Encoding.UTF8.GetString(body.Span) };
                _order = new BatchOrder(creation.Name);
                _check?.BeginChannel(creation);
                return (part, body);
            case BackupPart.Messages when _order is not null:
                // An earlier version may have read a last batch that goes beyond the state.
                _ahead = ReadStored();
                var last = _ahead is (BackupPart.State, var next) ? ChannelState.Parser.ParseFrom(next.Span).LastSequence : ulong.MaxValue;
                var batches = _order.Take(body, last);
                _check?.Add(_check.Inspect(batches));
                return (part, batches);
            case BackupPart.State when _order is not null:
                var state = _order.Compare(body.Span);
                _check?.EndChannel(state);
                if (_order.CountEmpty(state) is > 0 and var lacking)
                {
                    _found.Add(BackupRemarks.Lacking(state.Name, lacking));
                }

                LastDigest = _order.Digest;
                (_order, _channels, _messages) = (null, _channels + 1, _messages + state.ReadableCount);
                return (part, body);
            case BackupPart.End when _order is null:
                return (part, body);
            default:
                throw new IOException($"The backup has a part in the wrong place, or of an unknown kind: {part}.");
        }
    }

    /// <summary>
    /// Reads the next part as it is in the file, and checks only its checksums. The call after the next one overwrites its bytes. Not to be mixed with
    /// <see cref="Read"/>.
    /// </summary>
    internal (BackupPart Part, ReadOnlyMemory<byte> Body) ReadStored()
    {
        Fill(_header);
        if (!BackupPartHeader.TryRead(_header, out var part, out var bytes, out var checksum))
        {
            throw new IOException(_offset == _header.Length ? NoBackup : $"The backup is damaged at {_offset - _header.Length}.");
        }

        var body = NextBuffer(bytes);
        Fill(body.Span);
        if (Checksum.Crc32C(body.Span) != checksum)
        {
            throw new IOException($"The backup is damaged between {_offset - bytes} and {_offset}.");
        }

        if (part == BackupPart.End)
        {
            End = Generation.Parser.ParseFrom(body.Span);
        }

        _copy?.Write(_header);
        _copy?.Write(body.Span);
        return (part, body);
    }

    private Memory<byte> NextBuffer(int count)
    {
        _turn = 1 - _turn;
        if (_buffers[_turn].Length < count)
        {
            // Parts of messages differ a little in length, so the buffer gets room for the next ones too.
            _buffers[_turn] = GC.AllocateUninitializedArray<byte>(Math.Max(count, int.CreateSaturating(Math.Min(count * 1.25, Array.MaxLength))));
        }

        return _buffers[_turn].AsMemory(0, count);
    }

    private void Fill(Span<byte> bytes)
    {
        var read = _source.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
        _offset += read;
        if (read < bytes.Length)
        {
            throw new IOException($"The backup ends after {_offset} bytes, and is not complete.");
        }
    }
}

/// <summary>Summary of a backup.</summary>
/// <param name="Channels">Number of channels.</param>
/// <param name="Messages">Number of messages in all channels.</param>
/// <param name="Bytes">Length of the backup.</param>
public readonly record struct BackupSummary(int Channels, long Messages, long Bytes)
{
    /// <summary>The user's word for the channels: "Streams", unless NATS Streaming has made any.</summary>
    public string? Noun { get; init; }
}
