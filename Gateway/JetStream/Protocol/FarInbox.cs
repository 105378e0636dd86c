using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>
/// The reply subjects at which a server takes acks from other clusters for senders that have no inbox: <c>$PUBACK.secret.number.run</c>. Such a sender gets
/// acks in spite of <c>no_ack</c>. It waits for room, so it must be told if there can never be enough, and its messages get a <see cref="RunMark"/>.
/// </summary>
internal sealed class FarInbox
{
    private const int SecretLength = 16;

    private readonly string _prefix = $"{Encoding.ASCII.GetString(Start)}{Chance.SecretHex(SecretLength)}.";

    public byte[] Pattern => Encoding.ASCII.GetBytes(_prefix + "*.*");

    private static ReadOnlySpan<byte> Start => "$PUBACK."u8;

    public static bool IsOne(ReadOnlySpan<byte> subject) =>
        subject.StartsWith(Start) && subject[Start.Length..].IndexOf((byte)'.') == SecretLength && subject.Count((byte)'.') == 3;

    /// <summary>Null for any other reply subject.</summary>
    public static long? RunOf(ReadOnlySpan<byte> replyTo) => IsOne(replyTo)
        && long.TryParse(replyTo[(replyTo.LastIndexOf((byte)'.') + 1)..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var run)
            ? run
            : null;

    public byte[] SubjectOf(long number, long run) => Encoding.ASCII.GetBytes(FormattableString.Invariant($"{_prefix}{number}.{run:x}"));

    public long? NumberOf(ReadOnlySpan<byte> subject) => Utf8Parser.TryParse(subject[_prefix.Length..], out long number, out _) ? number : null;
}
