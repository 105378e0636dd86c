using System.Text;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>
/// The queue groups of MQTT's shared subscriptions. Two filters with one share name must not divide their messages, so each has a group of its own, named
/// <c>$share-KEY.NAME</c>. An ordinary queue group <c>NAME</c> divides the messages with them.
/// </summary>
internal static class ShareGroups
{
    /// <summary>Builds the name of a group from a key that begins with <c>share-</c> and has no dot, and from the share name.</summary>
    public static byte[] NameOf(string key, string shareName) => Encoding.UTF8.GetBytes($"${key}.{shareName}");

    public static bool IsShare(ReadOnlySpan<byte> group) => group.StartsWith("$share-"u8);

    /// <summary>Links each ordinary group of a match with the shared subscriptions of its name, and puts these directly behind it.</summary>
    public static QueueGroupMatch[] Link(QueueGroupMatch[] groups)
    {
        if (groups.Length < 2 || !Array.Exists(groups, static group => IsShare(group.Name)))
        {
            return groups;
        }

        var shares = groups.Where(static group => IsShare(group.Name))
            .ToLookup(static group => group.Name[(group.Name.AsSpan().IndexOf((byte)'.') + 1)..], Utf8KeyComparer.Instance);
        List<QueueGroupMatch> ordered = [];
        foreach (var ordinary in groups.Where(static group => !IsShare(group.Name)))
        {
            ordered.Add(ordinary);
            if (shares.Contains(ordinary.Name))
            {
                ordinary.Rivals = [.. shares[ordinary.Name]];
                Array.ForEach(ordinary.Rivals, share => share.Rivals = [ordinary]);
                ordered.AddRange(ordinary.Rivals);
            }
        }

        return [.. ordered, .. groups.Where(static group => group.Rivals is null && IsShare(group.Name))];
    }
}
