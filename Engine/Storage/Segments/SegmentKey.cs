using System.Globalization;
using Bayou.Records;

namespace Bayou.Storage.Segments;

/// <summary>Identifies a segment file. A first sequence of 0, which no message has, identifies the channel's folder.</summary>
internal readonly record struct SegmentKey(GroupId Group, ulong First, ulong Generation = 0)
{
    public const string RootFolder = "seg";
    private const string Suffix = ".seg";
    private const string IndexSuffix = ".idx";

    public string Path => $"{FolderOf(Group)}/{Name}";

    public string IndexPath => Path[..^Suffix.Length] + IndexSuffix;

    /// <summary>Path of the file in which an import gathers the segment before moving it into place.</summary>
    public string StagedPath => $"{StagedFolderOf(Group)}/{Name}";

    public string Name => Generation == 0 ? $"{First:x16}{Suffix}" : $"{First:x16}-{Generation:x16}{Suffix}";

    public bool IsFolder => First == 0;

    /// <summary>Ties a frame's checksum to its file.</summary>
    public ulong Seed => (Group.Value * 0xC2B2AE3D27D4EB4F) ^ (First * 0x165667B19E3779F9) ^ (Generation * 0x27D4EB2F165667C5);

    public static string FolderOf(GroupId group) => $"{RootFolder}/{group.Value:x16}";

    public static string StagedFolderOf(GroupId group) => $"{StagedRoot}/{group.Value:x16}";

    public const string StagedRoot = "import";

    public static bool IsIndex(string name) => name.EndsWith(IndexSuffix, StringComparison.Ordinal);

    /// <summary>Parses a segment's file name; false for other files.</summary>
    public static bool TryParse(GroupId group, string name, out SegmentKey key)
    {
        var numbers = name.EndsWith(Suffix, StringComparison.Ordinal) ? name[..^Suffix.Length].Split('-') : [];
        var (first, generation) = (0UL, 0UL);
        var isSegment = numbers.Length is 1 or 2 && TryParse(numbers[0], out first) && (numbers.Length == 1 || TryParse(numbers[1], out generation));
        key = new SegmentKey(group, first, generation);
        return isSegment && key.Name == name;
    }

    private static bool TryParse(string number, out ulong value) =>
        ulong.TryParse(number, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out value) && value != 0;
}
