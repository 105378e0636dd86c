using System.Globalization;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Metadata;

/// <summary>The rows of the metadata that hold the lists of other clusters, for readers on any thread.</summary>
internal sealed class DirectoryRows
{
    /// <summary>Begins the key of such a row. The number of its part and the name of its cluster follow.</summary>
    private const string Prefix = "directory/";

    private readonly Lock _gate = new();
    private readonly Dictionary<string, DirectoryRow> _rows = new(StringComparer.Ordinal);
    private TaskCompletionSource? _changed;
    private ulong _version;

    public static string KeyOf(DirectoryRow row) => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{row.Part}/{row.Cluster}");

    /// <summary>Takes those of the rows that belong here, all at once: a reader that saw a newer one first would never ask for the older ones.</summary>
    public void Keep(IEnumerable<KeyValuePair<string, MetadataRow>> rows)
    {
        lock (_gate)
        {
            foreach (var (key, row) in rows)
            {
                if (IsOne(key) && key.Split('/', 3) is [_, var number, var cluster] && int.TryParse(number, CultureInfo.InvariantCulture, out var part))
                {
                    _rows[key] = new DirectoryRow(cluster, part, row.Version, row.Value.ToArray());
                    _version = Math.Max(_version, row.Version);
                }
            }

            _changed?.SetResult();
            _changed = null;
        }
    }

    public static bool IsOne(string key) => key.StartsWith(Prefix, StringComparison.Ordinal);

    public DirectoryRow[] Since(ulong version)
    {
        lock (_gate)
        {
            return _version <= version ? [] : [.. _rows.Values.Where(row => row.Version > version)];
        }
    }

    /// <summary>Completes when there may be a row that is newer than the version.</summary>
    public Task WhenNewerThan(ulong version)
    {
        lock (_gate)
        {
            return _version > version ? Task.CompletedTask : (_changed ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }
}
