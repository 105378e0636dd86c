using System.Globalization;
using Bayou.Records;
using Bayou.Storage.Segments;

namespace Bayou.Storage.Disk;

/// <summary>
/// <c>quarantine/&lt;group&gt;-&lt;n&gt;</c> holds the segments of a replica that could no longer be trusted; <c>quarantine/</c> itself holds damaged
/// journal files that are no longer needed. They are kept so that the operator can find the cause. The store never reads them again.
/// </summary>
internal static class QuarantineFolder
{
    /// <summary>The number for segments that are deleted instead. An earlier version that finds it in the journal keeps them like any others.</summary>
    public const uint Nowhere = int.MaxValue;

    private const string Root = "quarantine";

    /// <summary>Returns a quarantine number that the group has not used.</summary>
    public static uint NextNumber(IDisk disk, GroupId group)
    {
        var prefix = $"{group.Value:x16}-";
        return disk.List(Root)
            .Where(name => name.StartsWith(prefix, StringComparison.Ordinal))
            .Select(name => uint.TryParse(name.AsSpan(prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0)
            .Append(0U)
            .Max() + 1;
    }

    /// <summary>Moves the segments that are still in the group's folder; done again after a crash, it moves the rest.</summary>
    public static void Move(IDisk disk, GroupId group, uint number)
    {
        var folder = $"{Root}/{group.Value:x16}-{number}";
        var isKept = number != Nowhere;
        if (isKept)
        {
            disk.CreateDirectory(Root);
            disk.CreateDirectory(folder);
        }

        foreach (var name in disk.List(SegmentKey.FolderOf(group)))
        {
            var isSegment = SegmentKey.TryParse(group, name, out var key);
            if (isSegment && isKept)
            {
                disk.Rename(key.Path, $"{folder}/{name}");
            }
            else if (isSegment || SegmentKey.IsIndex(name))
            {
                disk.Delete($"{SegmentKey.FolderOf(group)}/{name}");
            }
        }

        if (isKept)
        {
            disk.SyncDirectory(folder);
            disk.SyncDirectory(Root);
        }

        disk.DeleteEmptyDirectory(SegmentKey.FolderOf(group));
        disk.SyncDirectory(SegmentKey.RootFolder);
    }

    /// <summary>Moves one file.</summary>
    public static void Move(IDisk disk, string path)
    {
        disk.CreateDirectory(Root);
        disk.Rename(path, $"{Root}/{path[(path.LastIndexOf('/') + 1)..]}");
        disk.SyncDirectory(Root);
    }
}
