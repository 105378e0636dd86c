using System.Buffers;
using System.Globalization;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>A connected session, as the log sees it.</summary>
internal interface ILogReader
{
    /// <summary>Takes a new message that one of its patterns matches, perhaps more than once. Must neither block nor throw.</summary>
    void Offer(StoredMessage message);

    /// <summary>Called when the log cannot be read, and offers nothing more.</summary>
    void Fail(Exception exception);
}

/// <summary>
/// The messages of QoS 1 and 2 of an account, each stored once under its subject. While sessions on this server wait for some, it reads every new message
/// once and offers it to them. A session that has missed an offer, or was away, reads on from its own position. Any thread.
/// </summary>
internal sealed class MessageLog
{
    /// <summary>Seconds for which a message stays after its expiry, so that a delivery that has begun is repeated to a client that is back soon.</summary>
    private const long ExpiredSeconds = 60;

    /// <summary>A read with this many messages shows a busy log.</summary>
    private const int BusyCount = 16;

    /// <summary>
    /// The pause before a busy log is read again. Each read costs a call, and a write to each subscriber, which the messages of several syncs then share.
    /// </summary>
    private static readonly TimeSpan BusyPause = TimeSpan.FromMilliseconds(1);

    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private readonly PatternTree<ILogReader> _index = new();
    private readonly Dictionary<ILogReader, HashSet<string>> _readers = [];
    private readonly List<ILogReader> _found = [];
    private readonly SharedCall<ulong> _end;
    private bool _isFollowing;
    private ulong _position;

    public MessageLog(MqttStream stream, TimeProvider time)
    {
        (Stream, _time) = (stream, time);
        _end = new(async () => (await stream.InspectAsync(new StreamQuestion())).LastSequence);
    }

    public MqttStream Stream { get; }

    /// <summary>Tells this log from one that was deleted, whose sequences mean nothing here.</summary>
    public long Id => Stream.Settings.Created;

    /// <summary>Every message up to this sequence has been offered to the readers that were there.</summary>
    public ulong Position => Volatile.Read(ref _position);

    /// <summary>The headers of a message of the log that expires, without the one that is meant for the stream.</summary>
    public static byte[] WithoutTtl(ReadOnlySpan<byte> headers) => HeaderBlock.Rewrite(headers, "", "Nats-TTL:");

    /// <summary>The last sequence, which includes all that was acknowledged before the call.</summary>
    public Task<ulong> ReadEndAsync() => _end.CallAsync();

    /// <summary>As <see cref="MqttStream.Add"/>. A message that would wait for room gets the <see cref="MqttRunHeader"/> of its sender.</summary>
    public void Add(StreamingConnection sender, in NewRecord message, bool leavesSoon = false)
    {
        var headers = WithTtl(message.Headers);
        if (sender.Refusals is not { Ticket: not RefusalNotes.NoTicket } notes)
        {
            // A NATS client may have copied the header from the log, and would be refused for a run that is not its own.
            headers = MqttRunHeader.Read(headers) is null ? headers : HeaderBlock.Rewrite(headers, "", MqttRunHeader.Start);
            Stream.Add(sender, NewRecord.Of(message.Subject, replyTo: [], message.MessageId, headers, message.Payload), leavesSoon);
            return;
        }

        var buffer = ArrayPool<byte>.Shared.Rent(headers.Length + MqttRunHeader.Bytes);
        headers = MqttRunHeader.Add(headers, notes.TakeMark(this), buffer);
        Stream.Add(sender, NewRecord.Of(message.Subject, replyTo: [], message.MessageId, headers, message.Payload), leavesSoon);
        ArrayPool<byte>.Shared.Return(buffer);
    }

    /// <summary>A message that has waited, as a part of a new run. The wait counts against its expiry.</summary>
    public HeldRecord Renew(HeldRecord held, DateTimeOffset heldAt, RefusalNotes notes)
    {
        var message = Stream.Open(held);
        var headers = MqttRunHeader.Replace(HeldHeader.AddIfExpiring(message.Headers, heldAt), notes.TakeMark(this));
        return NewRecord.Of(held.Message.Subject, replyTo: [], held.Message.MessageId, headers, message.Payload).Hold();
    }

    /// <summary>Replaces all patterns of a reader, as <see cref="Change"/> does with some.</summary>
    public void Set(ILogReader reader, string[] patterns, ulong end)
    {
        string[] former;
        lock (_gate)
        {
            former = [.. _readers.GetValueOrDefault(reader) ?? []];
        }

        Change(reader, patterns, former, end);
    }

    /// <summary>Changes the patterns of a reader, which leaves with its last. It is offered the messages after <see cref="Position"/> as of return.</summary>
    /// <param name="reader">The reader.</param>
    /// <param name="begun">The patterns to add.</param>
    /// <param name="ended">The patterns to remove before that.</param>
    /// <param name="end">A recent result of <see cref="ReadEndAsync"/>, from which the log is followed if it has no other reader.</param>
    public void Change(ILogReader reader, string[] begun, string[] ended, ulong end)
    {
        lock (_gate)
        {
            var patterns = _readers.GetValueOrDefault(reader) ?? new(StringComparer.Ordinal);
            foreach (var pattern in ended.Where(patterns.Remove))
            {
                _index.Remove(pattern, reader);
            }

            foreach (var pattern in begun.Where(patterns.Add))
            {
                _index.Add(pattern, reader);
            }

            if (patterns.Count == 0)
            {
                _readers.Remove(reader);
                return;
            }

            _readers[reader] = patterns;
            if (!_isFollowing)
            {
                _isFollowing = true;
                Volatile.Write(ref _position, Math.Max(_position, end));
                _ = Task.Run(FollowAsync);
            }
        }
    }

    /// <summary>Lets the stream remove a message that expires, which would otherwise take room until its sessions are back.</summary>
    private ReadOnlySpan<byte> WithTtl(ReadOnlySpan<byte> headers) =>
        MqttHeaders.IsPlain(headers) || !Stream.Settings.AllowsTtl || MqttHeaders.ReadNumber(headers, MqttHeaders.Expiry) is not { } life
            ? headers
            : HeaderBlock.Rewrite(headers, string.Create(CultureInfo.InvariantCulture, $"Nats-TTL: {life + ExpiredSeconds}\r\n"));

    private async Task FollowAsync()
    {
        try
        {
            while (await Stream.FollowAsync(Position) is var excerpt && Offer(excerpt))
            {
                if (excerpt is { Messages.Length: >= BusyCount, PendingCount: 0 })
                {
                    await Task.Delay(BusyPause, _time);
                }
            }
        }
        catch (Exception exception)
        {
            lock (_gate)
            {
                // They are told under the lock, so that none takes the position of a later start for its own.
                _isFollowing = false;
                _readers.Keys.ToList().ForEach(reader => reader.Fail(exception));
            }
        }
    }

    /// <summary>False if no reader is left.</summary>
    private bool Offer(StreamExcerpt excerpt)
    {
        lock (_gate)
        {
            foreach (var message in excerpt.Messages)
            {
                TopicFilter.FindMatches(_index, message.Subject, _found);
                foreach (var reader in _found)
                {
                    reader.Offer(message);
                }

                _found.Clear();
            }

            Volatile.Write(ref _position, Math.Max(_position, excerpt.Last));
            return _isFollowing = _readers.Count > 0;
        }
    }
}
