using System.Text;
using Bayou.Gateway.Settings;
using Bayou.Records;

namespace Bayou.Gateway.Protocol;

/// <summary>Rules for subjects. Subjects are bytes, not text: any byte but the separators of a control line may occur.</summary>
public static class SubjectRules
{
    /// <summary>The separator between tokens.</summary>
    public const byte Separator = (byte)'.';

    /// <summary>The tokens of <c>_INBOX.mqtt.SERVER.reply.SESSION.REQUEST</c>.</summary>
    private const int MqttAnswerTokens = 6;

    /// <summary>The beginning of the subjects on which MQTT messages of QoS 1 and 2 travel a second time.</summary>
    public static ReadOnlySpan<byte> MqttCopyPrefix => "$MQTT.msgs."u8;

    /// <summary>Prefix of the queue group by which a server names the user of a request that it passes on.</summary>
    internal static ReadOnlySpan<byte> UserGroupPrefix => "$STAN.USER."u8;

    /// <summary>The subjects on which a leaf without JetStream writes and reads the streams of MQTT at its hub. They carry messages of any topic.</summary>
    public static ReadOnlySpan<byte> MqttAtHubPrefix => "$MQTT.at."u8;

    /// <summary>Answers to devices begin so. Services that may answer at all may publish to inboxes, while the server's own subjects are best denied.</summary>
    public static ReadOnlySpan<byte> MqttAnswerPrefix => "_INBOX.mqtt."u8;

    private static ReadOnlySpan<byte> GatewayReplyPrefix => "_GR_."u8;

    /// <summary><c>*</c> as a whole token.</summary>
    public static bool IsPartialWildcard(ReadOnlySpan<byte> token) => token.Length == 1 && token[0] == (byte)'*';

    /// <summary><c>&gt;</c> as a whole token.</summary>
    public static bool IsFullWildcard(ReadOnlySpan<byte> token) => token.Length == 1 && token[0] == (byte)'>';

    /// <summary>Whether a subject is valid for subscribing: no token is empty, and <c>&gt;</c> occurs only as the last token.</summary>
    public static bool IsValid(ReadOnlySpan<byte> subject)
    {
        if (subject.IndexOfAny(" \t\r\n"u8) >= 0)
        {
            return false;
        }

        while (true)
        {
            var dot = subject.IndexOf(Separator);
            var token = dot < 0 ? subject : subject[..dot];
            if (token.IsEmpty)
            {
                return false;
            }

            if (dot < 0)
            {
                return true;
            }

            if (IsFullWildcard(token))
            {
                return false;
            }

            subject = subject[(dot + 1)..];
        }
    }

    /// <summary>Whether the subject has no wildcard token.</summary>
    public static bool IsLiteral(ReadOnlySpan<byte> subject)
    {
        foreach (var range in Tokens(subject))
        {
            var token = subject[range];
            if (IsPartialWildcard(token) || IsFullWildcard(token))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Whether the first token is a wildcard, so that the pattern covers subjects of every kind.</summary>
    public static bool BeginsWithWildcard(ReadOnlySpan<byte> subject) =>
        subject.IndexOf(Separator) is var dot && (dot < 0 ? subject : subject[..dot]) is var token && (IsPartialWildcard(token) || IsFullWildcard(token));

    /// <summary>Whether a pedantic client may publish to the subject.</summary>
    public static bool IsValidLiteral(ReadOnlySpan<byte> subject) => IsValid(subject) && IsLiteral(subject);

    /// <summary>Whether the subject has an empty token; such a subject matches nothing.</summary>
    public static bool HasEmptyToken(ReadOnlySpan<byte> subject) =>
        subject.IsEmpty || subject[0] == Separator || subject[^1] == Separator || subject.IndexOf(".."u8) >= 0;

    /// <summary>Whether the reply subject is reserved for servers, so that clients may not use it.</summary>
    public static bool IsReservedReply(ReadOnlySpan<byte> replyTo) => MayBeReserved(replyTo)
        && (replyTo.StartsWith("_R_."u8) || IsReservedForServers(replyTo) || replyTo.StartsWith("$JS.ACK."u8) || IsCallout(replyTo));

    /// <summary>
    /// Whether this is the subject of auth callouts, which no request may name for its answer. A consumer would answer a pull with a stored message, and the
    /// service would take that for the server's request.
    /// </summary>
    public static bool IsCallout(ReadOnlySpan<byte> subject) => Ascii.Equals(subject, CalloutOptions.Subject);

    /// <summary>Whether the subject is reserved for servers, so that clients may not publish to it.</summary>
    public static bool IsReservedForServers(ReadOnlySpan<byte> subject) =>
        MayBeReserved(subject) && (subject.StartsWith(GatewayReplyPrefix) || subject.StartsWith(MqttAtHubPrefix));

    /// <summary>Whether the queue group is one that servers keep for themselves.</summary>
    public static bool IsReservedQueueGroup(ReadOnlySpan<byte> queueGroup) => queueGroup.SequenceEqual("_sys_"u8) || queueGroup.StartsWith(UserGroupPrefix);

    /// <summary>The subject behind <see cref="MqttCopyPrefix"/>; empty for any other subject.</summary>
    public static ReadOnlySpan<byte> OriginalOf(ReadOnlySpan<byte> subject) => subject.StartsWith(MqttCopyPrefix) ? subject[MqttCopyPrefix.Length..] : default;

    /// <summary>Whether a subject is one on which a server takes the answer to a device's request, or the pattern of all those of one server.</summary>
    public static bool IsMqttAnswer(ReadOnlySpan<byte> subject) => MayBeReserved(subject) && subject.StartsWith(MqttAnswerPrefix)
        && !subject[MqttAnswerPrefix.Length..].StartsWith("*."u8) && Wildcards.MatchesStored("*.*.*.reply.>"u8, subject);

    /// <summary>The subject of the response topic for which such a subject stands; empty for any other subject, and for that of an older server.</summary>
    public static ReadOnlySpan<byte> ResponseOf(ReadOnlySpan<byte> subject)
    {
        var rest = IsMqttAnswer(subject) ? subject : default;
        for (var token = 0; token < MqttAnswerTokens; token++)
        {
            rest = rest.IndexOf(Separator) is >= 0 and var dot ? rest[(dot + 1)..] : default;
        }

        return rest;
    }

    public static int CountTokens(ReadOnlySpan<byte> subject) => subject.Count(Separator) + 1;

    internal static MemoryExtensions.SpanSplitEnumerator<byte> Tokens(ReadOnlySpan<byte> subject) => subject.Split(Separator);

    /// <summary>Spares most publishes six comparisons, each of which is a call until the runtime has optimized the code.</summary>
    private static bool MayBeReserved(ReadOnlySpan<byte> subject) => subject is [(byte)'_' or (byte)'$', ..];
}
