using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;

namespace Bayou.Gateway.Stan;

/// <summary>
/// A publish as its client sent it: <c>clientID=1, guid=2, subject=3, reply=4, data=5, connID=6</c>, as spans into the payload.
/// </summary>
internal readonly ref struct PubMsg
{
    public ReadOnlySpan<byte> ClientId { get; private init; }

    public ReadOnlySpan<byte> Guid { get; private init; }

    public ReadOnlySpan<byte> Channel { get; private init; }

    /// <summary>The duration or the time after a slash in the subject, as in <c>orders/30s</c>; empty for a message that is not delayed.</summary>
    public ReadOnlySpan<byte> Delay { get; private init; }

    public ReadOnlySpan<byte> ReplyTo { get; private init; }

    public ReadOnlySpan<byte> Data { get; private init; }

    public ReadOnlySpan<byte> ConnId { get; private init; }

    /// <summary>Message as the channel gets it, if it <see cref="HasValidContent"/>.</summary>
    public NewRecord Message => NewRecord.Of(subject: [], ReplyTo, Guid, Headers, Data);

    /// <summary>The header block that names the sender; null if the channel wants none.</summary>
    public byte[]? Sender { get; init; }

    private ReadOnlySpan<byte> Headers => !ReservedHeaders.IsDeadLetter(ReplyTo) ? Sender
        : Sender is null ? ReservedHeaders.ClientHeaders
        : SenderHeader.Join(Sender, ReservedHeaders.ClientHeaders).ToArray();

    /// <summary>The <see cref="NewRecord.Cost"/> of what the channel gets.</summary>
    public int Cost => Delay.IsEmpty ? Message.Cost : CostOfSchedule();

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

        var slash = channel.IsEmpty ? -1 : channel[..^1].IndexOf((byte)'/');
        message = new PubMsg
        {
            ClientId = clientId,
            Guid = guid,
            Channel = slash < 0 ? channel : channel[..slash],
            Delay = slash < 0 ? [] : channel[(slash + 1)..],
            ReplyTo = replyTo,
            Data = data,
            ConnId = connId,
        };
        return !reader.IsMalformed;
    }

    /// <summary>Whether the message has what every publish must have, regardless of its sender and channel.</summary>
    public bool HasValidContent =>
        !Guid.IsEmpty && (Ascii.IsValid(Guid) || Utf8.IsValid(Guid)) && (ReplyTo.IsEmpty || Utf8.IsValid(ReplyTo))
        && NewRecord.Check(subject: [], ReplyTo, Guid, Headers, Data, isEncrypted: false, out _) == RecordFault.None
        && (Delay.IsEmpty || FindTime(DateTimeOffset.UnixEpoch) is not null);

    /// <summary>Whether the channel name is valid and the client id is valid UTF-8.</summary>
    public bool HasValidNames => StanNames.IsChannel(Channel) && Utf8.IsValid(Channel) && Utf8.IsValid(ClientId);

    /// <summary>A delayed message as the channel gets it: a schedule under a subject of its own, whose copy goes to the channel's subscribers.</summary>
    public HeldRecord ToSchedule(DateTimeOffset now)
    {
        var lines = string.Create(
            CultureInfo.InvariantCulture,
            $"Nats-Schedule: @at {FindTime(now)!.Value.UtcDateTime:O}\r\nNats-Schedule-Target: {HeaderBlock.Value(Encoding.UTF8.GetString(Channel))}\r\n");
        byte[] subject = [.. MessageSchedule.DelayPrefix, .. Encoding.ASCII.GetBytes(Chance.NewGuid().ToString("N"))];
        return NewRecord.Of(subject, ReplyTo, Guid, HeaderBlock.Rewrite(Headers, lines), Data).Hold();
    }

    /// <summary>Not inlined, so that publishes without a delay do not pay for its stack frame.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private int CostOfSchedule() => ToSchedule(DateTimeOffset.UnixEpoch).Message.Cost;

    private DateTimeOffset? FindTime(DateTimeOffset now) => Encoding.UTF8.GetString(Delay) is var text && GoDuration.TryParse(text, out var delay)
        ? delay < TimeSpan.Zero ? null : now + delay
        : MessageSchedule.ParseTime(text);
}
