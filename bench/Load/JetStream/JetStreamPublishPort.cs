using System.Text;
using Bayou.Load.KeyValue;
using Bayou.Load.Logs;
using Bayou.Load.Nats;
using Bayou.Load.Protocol;

namespace Bayou.Load.JetStream;

/// <summary>
/// Publishes to a stream with a reply inbox whose last token is the number of the message, as common clients do; or to a bucket, under one key after the other.
/// </summary>
public sealed class JetStreamPublishPort : IPublishPort
{
    private readonly byte[] _operation;
    private readonly Payload _payload;
    private readonly KeySpread? _keys;
    private readonly int _keyOffset;
    private readonly int _numberOffset;
    private readonly int? _idOffset;
    private readonly int _stampOffset;
    private readonly int _ackSid;

    /// <param name="connection">Its own.</param>
    /// <param name="subject">The subject, or what the subjects of all keys begin with.</param>
    /// <param name="payload">The payloads.</param>
    /// <param name="keys">Keys of a bucket; null for a stream with one subject.</param>
    /// <param name="idPrefix">Gives each message an id of this and its number; null for none.</param>
    public JetStreamPublishPort(NatsConnection connection, string subject, Payload payload, KeySpread? keys = null, string? idPrefix = null)
    {
        Connection = connection;
        var inbox = UniqueName.Inbox();
        _ackSid = connection.Subscribe(inbox + ".*");
        _keys = keys;
        var (verb, digits) = (idPrefix is null ? "PUB" : "HPUB", new string('0', HexNumber.Width));
        _keyOffset = Encoding.UTF8.GetByteCount($"{verb} {subject}");
        var start = $"{verb} {subject}{(keys is null ? "" : digits)} {inbox}.";
        _numberOffset = start.Length;
        _payload = payload;
        var headers = idPrefix is null ? "" : $"NATS/1.0\r\nNats-Msg-Id: {idPrefix}{digits}\r\n\r\n";
        var sizes = idPrefix is null ? $"{payload.Size}" : $"{headers.Length} {headers.Length + payload.Size}";
        _operation = [.. Encoding.UTF8.GetBytes($"{start}{digits} {sizes}\r\n{headers}"), .. Payload.Create(payload.Size), .. "\r\n"u8];
        _stampOffset = _operation.Length - 2 - payload.Size;
        _idOffset = idPrefix is null ? null : _stampOffset - 4 - HexNumber.Width;
    }

    public NatsConnection Connection { get; }

    public static bool IsAck(in Message answer) => answer.Payload.StartsWith("{\"stream\":"u8) && answer.Payload.IndexOf("\"error\""u8) < 0;

    /// <summary>The number of the publish that is answered.</summary>
    public static long NumberOf(in Message answer) => HexNumber.Read(answer.Subject[^HexNumber.Width..]);

    public void Write(OutputBuffer output, Stamp stamp)
    {
        var target = output.Take(_operation.Length);
        _operation.CopyTo(target);
        if (_keys is { } keys)
        {
            HexNumber.Write(target[_keyOffset..], keys.Of(stamp.Number));
        }

        if (_idOffset is { } idOffset)
        {
            HexNumber.Write(target[idOffset..], stamp.Number);
        }

        HexNumber.Write(target[_numberOffset..], stamp.Number);
        _payload.Write(target[_stampOffset..], stamp);
    }

    public long? ReadAck(in Message message)
    {
        if (message.Sid != _ackSid)
        {
            throw new LoadException("Something else than an acknowledgement arrived at a publisher.");
        }

        if (message.IsNoResponders)
        {
            throw new LoadException("No stream takes publishes on this subject.");
        }

        if (!IsAck(message))
        {
            throw new LoadException($"The server refused a publish: {Encoding.UTF8.GetString(message.Payload)}");
        }

        return NumberOf(message);
    }

    public void Close() => Connection.RoundTrip();
}
