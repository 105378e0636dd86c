using System.Buffers;
using Bayou.Gateway.Mqtt.Packets;

namespace Bayou.Gateway.Mqtt.Topics;

/// <summary>
/// Translates between topics and subjects, level by token. As in nats-server, an empty level is <c>/</c> and a dot is <c>//</c>. The characters that no
/// subject can have, and a level that NATS would take for a wildcard, are a slash and two hexadecimal digits: <c>/20</c> for a space.
/// </summary>
internal static class TopicNames
{
    private const byte Slash = (byte)'/';
    private const byte Dot = (byte)'.';

    private static readonly SearchValues<byte> Blanks = SearchValues.Create(" \t\n\r\f\x7F"u8);
    private static readonly SearchValues<byte> Special = SearchValues.Create(" \t\n\r\f\x7F.*>+#"u8);

    /// <summary>A subject of these characters alone, as nearly all are, is a valid topic once its dots are slashes.</summary>
    private static readonly SearchValues<byte> Ordinary = SearchValues.Create("$-.0123456789:ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz"u8);

    /// <summary>The beginning of the subjects that the server keeps for itself.</summary>
    public static ReadOnlySpan<byte> OwnPrefix => "$MQTT."u8;

    private static ReadOnlySpan<byte> Digits => "0123456789ABCDEF"u8;

    /// <summary>Writes the subject of a topic; false if the topic is empty or has a wildcard.</summary>
    public static bool TryWriteSubject(ReadOnlySpan<byte> topic, ArrayBufferWriter<byte> subject)
    {
        if (topic is not ([] or [Slash, ..] or [.., Slash]) && !topic.ContainsAny(Special) && topic.IndexOf("//"u8) < 0)
        {
            topic.Replace(subject.GetSpan(topic.Length), Slash, Dot);
            subject.Advance(topic.Length);
            return true;
        }

        if (topic.IsEmpty || topic.ContainsAny((byte)'+', (byte)'#'))
        {
            return false;
        }

        WriteLevels(topic, subject);
        return true;
    }

    /// <summary>The subject of a topic; null if the topic is empty or has a wildcard.</summary>
    public static byte[]? ToSubject(ReadOnlySpan<byte> topic)
    {
        var subject = new ArrayBufferWriter<byte>();
        return TryWriteSubject(topic, subject) ? subject.WrittenSpan.ToArray() : null;
    }

    /// <summary>Writes the levels of a topic or a filter as tokens.</summary>
    public static void WriteLevels(ReadOnlySpan<byte> topic, IBufferWriter<byte> subject)
    {
        foreach (var range in topic.Split(Slash))
        {
            subject.Write(range.Start.Value > 0 ? "."u8 : []);
            var level = topic[range];
            subject.Write(level.IsEmpty ? "/"u8 : []);
            foreach (var letter in level)
            {
                subject.Write(letter switch
                {
                    (byte)'+' => "*"u8,
                    (byte)'#' => ">"u8,
                    Dot => "//"u8,
                    _ when Blanks.Contains(letter) || level is [(byte)'*' or (byte)'>'] => [Slash, Digits[letter >> 4], Digits[letter & 15]],
                    _ => [letter],
                });
            }
        }
    }

    /// <summary>Writes the topic of a subject, which is never longer, and returns its length; 0 for a subject that cannot be a topic.</summary>
    public static int WriteTopic(ReadOnlySpan<byte> subject, Span<byte> topic)
    {
        if (subject.Length <= ushort.MaxValue && !subject.ContainsAnyExcept(Ordinary))
        {
            subject.Replace(topic, Dot, Slash);
            return subject.Length;
        }

        var length = WriteUnescaped(subject, topic);
        return subject.ContainsAny((byte)'+', (byte)'#') || !PacketReader.IsPrintable(topic[..length]) ? 0 : length;
    }

    /// <summary>Returns 0 for a slash that stands for nothing. It would give a topic a second subject, which permissions do not name.</summary>
    private static int WriteUnescaped(ReadOnlySpan<byte> subject, Span<byte> topic)
    {
        if (!subject.Contains(Slash))
        {
            subject.Replace(topic, Dot, Slash);
            return subject.Length;
        }

        var length = 0;
        foreach (var range in subject.Split(Dot))
        {
            if (range.Start.Value > 0)
            {
                topic[length++] = Slash;
            }

            var token = subject[range];
            for (var rest = token is [Slash] ? [] : token; !rest.IsEmpty;)
            {
                (topic[length++], var count) = rest switch
                {
                    [Slash, Slash, ..] => (Dot, 2),
                    [Slash, var high, var low, ..] when Unescape(high, low, isWholeToken: token.Length == 3) is { } letter => (letter, 3),
                    _ => (rest[0], 1),
                };
                if (topic[length - 1] == Slash)
                {
                    return 0;
                }

                rest = rest[count..];
            }
        }

        return length;
    }

    private static byte? Unescape(byte high, byte low, bool isWholeToken) =>
        (Digits.IndexOf(high), Digits.IndexOf(low)) is ( >= 0 and var upper, >= 0 and var lower) && (byte)((upper << 4) | lower) is var letter
        && (Blanks.Contains(letter) || (isWholeToken && letter is (byte)'*' or (byte)'>'))
            ? letter
            : null;
}
