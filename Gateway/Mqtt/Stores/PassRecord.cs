using System.Text;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>
/// How far a connection has read beyond its session's position, and what it has skipped on the way. A message still waits only if every pass that has
/// reached it has skipped it.
/// </summary>
/// <param name="Until">The last sequence of the log that it has reached.</param>
/// <param name="Denied">The patterns whose messages it has skipped.</param>
/// <param name="Hidden">The filters of the subscriptions for which it has read nothing.</param>
internal sealed record PassRecord(ulong Until, string[] Denied, HashSet<string> Hidden)
{
    private byte[][] Patterns => field ??= Array.ConvertAll(Denied, Encoding.UTF8.GetBytes);

    public bool Skips(ReadOnlySpan<byte> subject)
    {
        foreach (var pattern in Patterns)
        {
            if (Wildcards.MatchesStored(pattern, subject))
            {
                return true;
            }
        }

        return false;
    }

    public bool SkipsAllOf(PassRecord other) => Hidden.IsSupersetOf(other.Hidden) && !other.Denied.Except(Denied, StringComparer.Ordinal).Any();
}
