using System.Buffers.Binary;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Records;

namespace Bayou.Grains.Metadata;

/// <summary>A row of <c>WildcardDurables</c>, as channels and operators see it.</summary>
/// <param name="Key">The row's key.</param>
/// <param name="Row">Its version and value.</param>
/// <param name="Pattern">The subscription's pattern, with the account.</param>
/// <param name="Durable">The durable that the subscription has on each of its channels.</param>
internal sealed record WildcardRow(string Key, MetadataRow Row, string Pattern, DurableKey Durable)
{
    public const string Prefix = "wildcard/";

    /// <summary>The bytes of a value before its list of groups.</summary>
    public const int HeadBytes = 2 * sizeof(ulong);

    private IEnumerable<ulong> Excused => Enumerable.Range(0, Row.Value.Length / sizeof(ulong)).Skip(HeadBytes / sizeof(ulong)).Select(Word);

    /// <summary>All rows, as of everything applied so far on this silo.</summary>
    public static async Task<IEnumerable<WildcardRow>> ListAsync(MetadataReplica metadata) =>
        (await metadata.ListRowsAsync(Prefix)).SelectMany(static row => Parse(row.Key, row.Value));

    /// <summary>
    /// Takes a <c>WildcardSubscription.DurableKey</c> apart. Client and pattern each begin with the account, and a durable's name may have slashes, so the
    /// pattern is found by its wildcard. A group's key has several readings if its account or its name has a wildcard too. All count, since a channel that
    /// waits for too much loses nothing.
    /// </summary>
    public static IEnumerable<WildcardRow> Parse(string key, MetadataRow row)
    {
        var parts = key[Prefix.Length..].Split('/');
        var places = Enumerable.Range(1, parts.Length - 1).Where(place => HasWildcard(parts[place]));
        return parts[0].Length > 0
            ? from at in places.Where(place => FollowsOwner(parts, place)).Take(1)
              let ownerEnd = (at + 1) / 2
              select new WildcardRow(key, row, Join(ownerEnd..(at + 1)), new DurableKey(Join((at + 1)..), Join(..ownerEnd), QueueGroup: null))
            : from at in places
              let name = Join((at + 1)..).Split(':', 2)
              where name.Length == 2
              select new WildcardRow(key, row, Join(1..(at + 1)), new DurableKey(name[0], ClientId: null, name[1]));

        string Join(Range range) => string.Join('/', parts[range]);
    }

    public static bool HasWildcard(string name) => Array.Exists(name.Split('.'), static token => token is "*" or ">");

    /// <summary>Whether a matching channel has to keep its messages until the durable has joined it.</summary>
    public bool Expects(GroupId channel) => Word(0) < channel.Value && !Excused.Contains(channel.Value);

    /// <summary>Whether an operator means this durable, who may leave out whose it is.</summary>
    public bool IsMeantBy(DurableKey wanted) => Durable.DurableName == wanted.DurableName
        && (wanted.ClientId is null || wanted.ClientId == Durable.ClientId) && (wanted.QueueGroup is null || wanted.QueueGroup == Durable.QueueGroup);

    /// <summary>Lets one channel go on without the durable. Channels that were deleted since an earlier call are dropped from the row.</summary>
    public async Task ExcuseAsync(MetadataReplica metadata, GroupId channel)
    {
        for (var current = this; current is not null; current = await current.ReadAgainAsync(metadata))
        {
            var earlier = current.Excused;
            var groups = await metadata.QueryAsync(machine => earlier.Where(group => !machine.IsDeleted(new GroupId(group))).ToList());
            groups.Add(channel.Value);
            var value = new byte[HeadBytes + (groups.Count * sizeof(ulong))];
            current.Row.Value[..Math.Min(current.Row.Value.Length, HeadBytes)].CopyTo(value);
            for (var i = 0; i < groups.Count; i++)
            {
                BinaryPrimitives.WriteUInt64LittleEndian(value.AsSpan(HeadBytes + (i * sizeof(ulong))), groups[i]);
            }

            if (!(await metadata.PutRowAsync(Key, current.Row.Version, value)).IsConflict)
            {
                return;
            }
        }
    }

    public async Task RemoveAsync(MetadataReplica metadata)
    {
        var current = this;
        while (current is not null && (await metadata.RemoveRowAsync(Key, current.Row.Version)).IsConflict)
        {
            current = await ReadAgainAsync(metadata);
        }
    }

    /// <summary>Whether a client stands between two equal accounts before a place, since an account may have a wildcard too.</summary>
    private static bool FollowsOwner(string[] parts, int place) =>
        place % 2 == 1 && !HasWildcard(parts[place / 2]) && parts.AsSpan(0, place / 2).SequenceEqual(parts.AsSpan((place / 2) + 1, place / 2));

    private async Task<WildcardRow?> ReadAgainAsync(MetadataReplica metadata) => await metadata.ReadRowAsync(Key) is { } row ? this with { Row = row } : null;

    private ulong Word(int number) => BinaryPrimitives.ReadUInt64LittleEndian(Row.Value.Span[(number * sizeof(ulong))..]);
}
