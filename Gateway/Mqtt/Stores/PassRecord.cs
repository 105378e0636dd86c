using System.Text;
using System.Text.Json;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>
/// How far a connection or a shared subscription has read beyond its position, and what it has skipped on the way. A message still waits only if every
/// pass that has reached it has skipped it.
/// </summary>
/// <param name="Until">The last sequence of the log that it has reached.</param>
/// <param name="Denied">The patterns whose messages it has skipped.</param>
/// <param name="Hidden">The filters of the subscriptions for which it has read nothing.</param>
internal sealed record PassRecord(ulong Until, string[] Denied, HashSet<string> Hidden)
{
    /// <summary>Each different permission can add a pass.</summary>
    private const int MaxPasses = 64;

    /// <summary>The refused levels above filters with <c>#</c>. It has skipped their messages too, except those of <see cref="Allowed"/>.</summary>
    public string[] Levels { get; init => field = value ?? []; } = [];

    /// <summary>The patterns by which the user may have a part of these levels.</summary>
    public string[] Allowed { get; init => field = value ?? []; } = [];

    private byte[][] DeniedBytes => field ??= Array.ConvertAll(Denied, Encoding.UTF8.GetBytes);

    private byte[][] LevelBytes => field ??= Array.ConvertAll(Levels, Encoding.UTF8.GetBytes);

    private byte[][] AllowedBytes => field ??= Array.ConvertAll(Allowed, Encoding.UTF8.GetBytes);

    public bool Skips(ReadOnlySpan<byte> subject) =>
        AnyMatches(DeniedBytes, subject) || (AnyMatches(LevelBytes, subject) && !AnyMatches(AllowedBytes, subject));

    public bool HasServed(ulong sequence, ReadOnlySpan<byte> subject) => sequence <= Until && !Skips(subject);

    /// <summary>The sequence up to which this pass would skip all that some earlier ones have left; 0 for none.</summary>
    public ulong FindStart(PassRecord[] earlier) => earlier.Where(SkipsAllOf).Select(static one => one.Until).DefaultIfEmpty().Max();

    /// <summary>This pass, with the earlier ones that it does not replace.</summary>
    public PassRecord[] AddTo(PassRecord[] earlier) => [.. earlier.Where(one => one.Until > Until || !one.SkipsAllOf(this)), this];

    /// <summary>Whether a record has room for this pass beside the earlier ones.</summary>
    public bool Fits(PassRecord[] earlier, int maxBytes) =>
        AddTo(earlier) is { Length: <= MaxPasses } all && JsonSerializer.SerializeToUtf8Bytes(all, SessionJson.Default.PassRecordArray).Length <= maxBytes;

    private static bool AnyMatches(byte[][] patterns, ReadOnlySpan<byte> subject)
    {
        foreach (var pattern in patterns)
        {
            if (Wildcards.MatchesStored(pattern, subject))
            {
                return true;
            }
        }

        return false;
    }

    private static bool HasAll(string[] patterns, string[] others) => !others.Except(patterns, StringComparer.Ordinal).Any();

    private bool SkipsAllOf(PassRecord other) => Hidden.IsSupersetOf(other.Hidden) && HasAll(Denied, other.Denied)
        && (other.Levels.Length == 0 || (HasAll(Levels, other.Levels) && HasAll(other.Allowed, Allowed)));
}
