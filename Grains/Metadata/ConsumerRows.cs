using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Metadata;

/// <summary>The rows of the metadata that list the consumers which a stream may have at external origins. Any thread may read.</summary>
internal sealed class ConsumerRows
{
    /// <summary>Begins the key of such a row. The stream's name follows.</summary>
    private const string Prefix = "consumers/";

    /// <summary>Begins the last line of a deleted stream's row. A number follows.</summary>
    private const string WaitedPrefix = "\nwaited ";

    private volatile ImmutableSortedDictionary<string, MetadataRow> _byStream = ImmutableSortedDictionary.Create<string, MetadataRow>(StringComparer.Ordinal);

    /// <summary>The streams that have a row, including deleted ones.</summary>
    public IEnumerable<string> Streams => _byStream.Keys;

    /// <summary>Replaces the row of a stream, or removes it if there are no consumers. False if it has changed since it had the version.</summary>
    public static async Task<bool> TryWriteAsync(
        MetadataReplica metadata, string stream, ulong version, string owner, OriginConsumer[] consumers, int waitedHours = 0)
    {
        var waited = waitedHours == 0 ? "" : WaitedPrefix + waitedHours.ToString(CultureInfo.InvariantCulture);
        var value = Encoding.UTF8.GetBytes(string.Join('\n', consumers.Select(one => $"{owner} {one.Api} {one.Origin} {one.Name}")) + waited);
        var result = await (consumers is [] ? metadata.RemoveRowAsync(Prefix + stream, version) : metadata.PutRowAsync(Prefix + stream, version, value));
        return !result.IsConflict;
    }

    /// <summary>Reads the row of a stream; its version is 0 if there is none. Consumers of another owner are left out, as in the stream's marks.</summary>
    public (ulong Version, OriginConsumer[] Consumers) Read(string stream, string owner)
    {
        var row = _byStream.GetValueOrDefault(stream);
        var lines = Encoding.UTF8.GetString(row.Value.Span).Split('\n').Select(static line => line.Split(' '));
        return (row.Version, [.. from parts in lines where parts.Length == 4 && parts[0] == owner select new OriginConsumer(parts[1], parts[2], parts[3])]);
    }

    /// <summary>For how long the leaders together have tried to delete the consumers of a deleted stream.</summary>
    public int ReadWaitedHours(string stream) => Encoding.UTF8.GetString(_byStream.GetValueOrDefault(stream).Value.Span).Split(WaitedPrefix) is [_, var number]
        && int.TryParse(number, CultureInfo.InvariantCulture, out var hours) ? hours : 0;

    /// <summary>Takes a row of any kind that was written, or with null one that was removed.</summary>
    public void Follow(string key, MetadataRow? row)
    {
        if (key.StartsWith(Prefix, StringComparison.Ordinal))
        {
            _byStream = row is { } written ? _byStream.SetItem(key[Prefix.Length..], written) : _byStream.Remove(key[Prefix.Length..]);
        }
    }

    public void Clear() => _byStream = _byStream.Clear();
}
