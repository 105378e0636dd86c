using System.Text.Unicode;
using Bayou.Gateway.Channels;

namespace Bayou.Gateway.Stan;

/// <summary>
/// A publish as its client sent it: <c>clientID=1, guid=2, subject=3, reply=4, data=5, connID=6</c>, as spans into the payload.
/// </summary>
internal readonly ref struct PubMsg
{
    public ReadOnlySpan<byte> ClientId { get; private init; }

    public ReadOnlySpan<byte> Guid { get; private init; }

    public ReadOnlySpan<byte> Channel { get; private init; }

    public ReadOnlySpan<byte> ReplyTo { get; private init; }

    public ReadOnlySpan<byte> Data { get; private init; }

    public ReadOnlySpan<byte> ConnId { get; private init; }

    /// <summary>Message as the channel gets it.</summary>
    public IncomingMessage Message => new() { ReplyTo = ReplyTo, MessageId = Guid, Payload = Data };

    public static bool TryRead(ReadOnlySpan<byte> payload, out PubMsg message)
    {
        ReadOnlySpan<byte> clientId = default, guid = default, channel = default, replyTo = default, data = default, connId = default;
        var reader = new ProtoReader(payload);
        while (reader.TryNext())
        {
            if (!reader.IsBytes)
            {
                continue;
            }

            switch (reader.Field)
            {
                case 1: clientId = reader.Bytes; break;
                case 2: guid = reader.Bytes; break;
                case 3: channel = reader.Bytes; break;
                case 4: replyTo = reader.Bytes; break;
                case 5: data = reader.Bytes; break;
                case 6: connId = reader.Bytes; break;
                default: break;
            }
        }

        message = new PubMsg
        {
            ClientId = clientId,
            Guid = guid,
            Channel = channel,
            ReplyTo = replyTo,
            Data = data,
            ConnId = connId,
        };
        return !reader.IsMalformed;
    }

    /// <summary>Whether the message has what every publish must have, regardless of its sender and channel.</summary>
    public bool HasValidContent =>
        !Guid.IsEmpty && Guid.Length <= ushort.MaxValue && Utf8.IsValid(Guid) && ReplyTo.Length <= ushort.MaxValue && Utf8.IsValid(ReplyTo);

    /// <summary>Whether the channel name is valid and the client id is valid UTF-8.</summary>
    public bool HasValidNames => Channel.Length <= ushort.MaxValue && StanNames.IsChannel(Channel) && Utf8.IsValid(Channel) && Utf8.IsValid(ClientId);
}
