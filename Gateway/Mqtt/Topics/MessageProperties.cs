using System.Buffers;
using System.Buffers.Text;
using System.Text;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Mqtt.Topics;

/// <summary>Turns the properties of a message of version 5 into headers, and headers into properties. The order of user properties stays.</summary>
internal static class MessageProperties
{
    private static readonly SearchValues<byte> NameLetters =
        SearchValues.Create("!#$%&'*+-.^_`|~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"u8);

    /// <summary>Writes the header lines for properties, and returns those that the connection acts on.</summary>
    /// <param name="properties">The properties of a PUBLISH or a will.</param>
    /// <param name="allowed">One of <see cref="AllowedProperties"/>.</param>
    /// <param name="block">Gets the lines.</param>
    public static ConnectionProperties WriteHeaders(ReadOnlySpan<byte> properties, ulong allowed, IBufferWriter<byte> block)
    {
        var found = default(ConnectionProperties);
        Span<byte> digits = stackalloc byte[10];
        for (var property = new PropertyReader(properties, allowed); property.MoveNext();)
        {
            if (property.Kind is Property.User or Property.ContentType or Property.ResponseTopic)
            {
                PacketReader.RequirePrintable(property.Value);
                PacketReader.RequirePrintable(property.Kind == Property.User ? property.Name : []);
            }

            switch (property.Kind)
            {
                case Property.TopicAlias:
                    found = found with { Alias = (int)property.Number };
                    break;
                case Property.WillDelay:
                    found = found with { WillDelay = property.Number };
                    break;
                case Property.PayloadFormat or Property.MessageExpiry:
                    Utf8Formatter.TryFormat(property.Number, digits, out var count);
                    block.WriteHeader(property.Kind == Property.PayloadFormat ? MqttHeaders.Format : MqttHeaders.Expiry, digits[..count]);
                    break;
                case Property.ResponseTopic:
                    var subject = TopicNames.ToSubject(property.Value) ?? throw MqttException.Violation("a response topic is empty, or has a wildcard");
                    found = found with { ResponseSubject = subject };
                    block.WriteHeader(MqttHeaders.Reply, subject);
                    break;
                case Property.CorrelationData:
                    found = found with { Correlation = property.Value.ToArray() };
                    block.WriteHeader(MqttHeaders.Correlation, ToBase64(property.Value));
                    break;
                case Property.ContentType when IsValue(property.Value):
                    block.WriteHeader(MqttHeaders.ContentType, property.Value);
                    break;
                case Property.User when IsSender(property.Name):
                    break;

                // The server publishes a will itself, and streams trust its messages more than a client's.
                case Property.User when IsName(property.Name) && IsValue(property.Value) && !IsOwnId(property.Name, property.Value)
                    && !(allowed == AllowedProperties.Will && property.Name.StartsWith("Nats-"u8)):
                    block.WriteHeader(property.Name, property.Value);
                    break;
                default:
                    WriteEncoded(property, block);
                    break;
            }
        }

        return found;
    }

    /// <summary>Writes the properties of a message. A header that a packet cannot hold is left out.</summary>
    /// <param name="headers">The message's headers, as any client may have written them.</param>
    /// <param name="replyTo">Its reply subject.</param>
    /// <param name="age">Seconds that it has waited.</param>
    /// <param name="properties">Gets the properties.</param>
    public static void WriteProperties(ReadOnlySpan<byte> headers, ReadOnlySpan<byte> replyTo, uint age, IBufferWriter<byte> properties)
    {
        var written = 0UL;
        var lines = MqttHeaders.IsPlain(headers) ? [] : HeaderBlock.LinesOf(headers);
        foreach (var range in lines.Split(MqttHeaders.LineEnd))
        {
            if (range.Start.Value > 0 && lines[range] is var line && line.IndexOf((byte)':') is > 0 and var colon)
            {
                WriteProperty(line[..colon], line[(colon + 1)..].TrimStart((byte)' '), age, properties, ref written);
            }
        }

        if (!replyTo.IsEmpty)
        {
            WriteProperty(MqttHeaders.Reply, replyTo, age, properties, ref written);
        }
    }

    public static byte[] ToBase64(ReadOnlySpan<byte> bytes) => Encoding.ASCII.GetBytes(Convert.ToBase64String(bytes));

    private static void WriteProperty(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value, uint age, IBufferWriter<byte> properties, ref ulong written)
    {
        name = name.StartsWith("Nmqtt-Nats-"u8) ? name[MqttHeaders.Prefix.Length..] : name;
        if (name.SequenceEqual(MqttHeaders.ContentType))
        {
            WriteText(Property.ContentType, default, value, properties, ref written);
        }
        else if (!name.StartsWith(MqttHeaders.Prefix))
        {
            if (!IsOwnId(name, value))
            {
                WriteText(Property.User, name, value, properties, ref written);
            }
        }
        else if (name.SequenceEqual(MqttHeaders.Format) && value is [(byte)'0' or (byte)'1'] && IsFirst(Property.PayloadFormat, ref written))
        {
            properties.Write(Property.PayloadFormat, (uint)(value[0] - '0'));
        }
        else if (name.SequenceEqual(MqttHeaders.Expiry) && MqttHeaders.ParseNumber(value) is { } life && IsFirst(Property.MessageExpiry, ref written))
        {
            properties.Write(Property.MessageExpiry, life - Math.Min(life, age));
        }
        else if (name.SequenceEqual(MqttHeaders.Reply) && new byte[value.Length] is var topic && TopicNames.WriteTopic(value, topic) is > 0 and var length)
        {
            WriteText(Property.ResponseTopic, default, topic.AsSpan(0, length), properties, ref written);
        }
        else if (name.SequenceEqual(MqttHeaders.Correlation) && FromBase64(value) is { Length: <= ushort.MaxValue } data
            && IsFirst(Property.CorrelationData, ref written))
        {
            properties.Write(Property.CorrelationData, data);
        }
        else if (name.SequenceEqual(MqttHeaders.Property) && FromBase64(value) is [var kind, .. var texts])
        {
            WriteDecoded((Property)kind, texts, properties, ref written);
        }
    }

    /// <summary>Writes the header for a content type or a user property: the kind, the name, a null character, and the value.</summary>
    private static void WriteEncoded(in PropertyReader property, IBufferWriter<byte> block) => block.WriteHeader(
        MqttHeaders.Property, ToBase64([(byte)property.Kind, .. property.Kind == Property.User ? property.Name : [], 0, .. property.Value]));

    private static void WriteDecoded(Property kind, ReadOnlySpan<byte> texts, IBufferWriter<byte> properties, ref ulong written)
    {
        // Streams remove a forged sender only as a header.
        if (kind is Property.User or Property.ContentType && texts.IndexOf((byte)0) is >= 0 and var end && !IsSender(texts[..end]))
        {
            WriteText(kind, texts[..end], texts[(end + 1)..], properties, ref written);
        }
    }

    private static void WriteText(Property kind, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value, IBufferWriter<byte> properties, ref ulong written)
    {
        if (!PacketReader.IsPrintable(name) || !PacketReader.IsPrintable(value))
        {
            return;
        }

        if (kind == Property.User)
        {
            properties.Write(kind, name);
            properties.WriteBinary(value);
        }
        else if (IsFirst(kind, ref written))
        {
            properties.Write(kind, value);
        }
    }

    private static bool IsFirst(Property kind, ref ulong written)
    {
        var before = written;
        written |= 1UL << (int)kind;
        return written != before;
    }

    private static byte[]? FromBase64(ReadOnlySpan<byte> text)
    {
        var bytes = new byte[Base64.GetMaxDecodedFromUtf8Length(text.Length)];
        return Base64.DecodeFromUtf8(text, bytes, out _, out var length) == OperationStatus.Done ? bytes[..length] : null;
    }

    /// <summary>
    /// Whether a property's name may become a header. Trace headers may not, since a trace would be published without a check of permissions. Neither may the
    /// header of republished messages, which sessions do not expect in the log, nor those of batches, with which a stream would only put a message aside,
    /// nor those that servers of Bayou use among themselves.
    /// </summary>
    private static bool IsName(ReadOnlySpan<byte> name) => !name.IsEmpty && !name.ContainsAnyExcept(NameLetters)
        && !name.StartsWith(MqttHeaders.Prefix) && !name.StartsWith("Nats-Trace-"u8) && !name.SequenceEqual(MqttHeaders.ContentType)
        && !name.SequenceEqual("Nats-Stream"u8) && !name.StartsWith("Nats-Batch-"u8) && !name.StartsWith("Bayou-"u8)
        && !SenderHeader.IsMentioned(name);

    private static bool IsSender(ReadOnlySpan<byte> name) => Ascii.EqualsIgnoreCase(name[Ascii.Trim(name)], SenderHeader.Name);

    /// <summary>Whether a header is the id that the server gives a message of QoS 2, which clients do not get as a property.</summary>
    private static bool IsOwnId(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value) =>
        name.SequenceEqual(MqttHeaders.MessageId) && value.StartsWith(MqttHeaders.OwnIdPrefix);

    private static bool IsValue(ReadOnlySpan<byte> value) => value is not ([] or [(byte)' ', ..] or [.., (byte)' ']);
}

/// <summary>The properties of a message that its publisher's connection acts on; null or 0 for those that it lacks.</summary>
internal readonly record struct ConnectionProperties(int? Alias, uint WillDelay, byte[]? ResponseSubject, byte[]? Correlation);
