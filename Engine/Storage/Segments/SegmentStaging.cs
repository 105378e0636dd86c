using System.Globalization;
using Bayou.Records;

namespace Bayou.Storage.Segments;

/// <summary>Decides which parts of a channel must be fetched from another replica, and manages the staged files that receive them.</summary>
internal sealed class SegmentStaging(GroupId group, SegmentServices services)
{
    /// <summary>
    /// Stages the segments of <paramref name="manifest"/> that are missing, different or damaged here, each with the bytes already present. Throws
    /// <see cref="InvalidDataException"/> if a local segment cannot grow into the manifest's segment.
    /// </summary>
    public List<StagedSegment> PlanImport(ChannelManifest manifest, ChannelManifest own, IReadOnlyList<SegmentFault> faults)
    {
        var mine = own.Segments.ToDictionary(segment => segment.First);
        var faulty = faults.Select(fault => fault.SegmentFirst).ToHashSet();
        var named = manifest.Segments.Select(KeyOf).ToHashSet();
        Remove(key => !named.Contains(key));
        var staged = new List<StagedSegment>();
        foreach (var segment in manifest.Segments)
        {
            if (segment is { IsSealed: true } && segment.Hash.IsZero)
            {
                throw new InvalidDataException($"Segment {segment.First} of group {group} is damaged where the manifest comes from.");
            }

            // An earlier import may have left the wanted file here, marked for removal.
            services.Condemned.Pardon(KeyOf(segment));
            if (mine.TryGetValue(segment.First, out var version) && version.Generation == segment.Generation)
            {
                RequireGrowth(version, segment);
            }

            var applied = version.Generation == segment.Generation ? version.Length : 0;
            if ((version != segment || faulty.Contains(segment.First)) && Plan(segment, applied, isToReplace: false) is { } needed)
            {
                staged.Add(needed);
            }
        }

        return staged;
    }

    /// <summary>
    /// Stages those <paramref name="damaged"/> segments that the other replica has intact, either unchanged or compacted with others.
    /// <paramref name="hasRunOf"/> says whether local segments cover exactly the sequences of such a compacted segment.
    /// </summary>
    public List<StagedSegment> PlanRepair(ChannelManifest manifest, List<SegmentInfo> damaged, Func<ulong, ulong, bool> hasRunOf)
    {
        var theirs = manifest.Segments.ToDictionary(segment => segment.First);
        var staged = new List<StagedSegment>();
        foreach (var mine in damaged)
        {
            if (!theirs.TryGetValue(mine.First, out var segment) || segment.Generation != mine.Generation)
            {
                var newer = manifest.Segments.FirstOrDefault(segment =>
                    segment.First <= mine.First && mine.Last <= segment.Last && segment.Generation > mine.Generation && !segment.Hash.IsZero);
                if (newer.First > 0 && hasRunOf(newer.First, newer.Last) && !staged.Exists(other => other.Info == newer))
                {
                    staged.Add(Plan(newer, applied: 0, isToReplace: true)!);
                }

                continue;
            }

            if (!mine.IsSealed && segment.Last >= mine.Last)
            {
                // Appends continue, so only the damaged part is rewritten, in place. The first frame is fetched with the header, which identifies its file.
                var whole = WalkFile(mine).WholeBytes;
                staged.Add(new StagedSegment(services, KeyOf(mine), mine, whole > SegmentLayout.HeaderBytes ? whole : 0));
            }
            else if (mine.IsSealed && segment.IsSealed && !segment.Hash.IsZero)
            {
                RequireGrowth(mine, segment);
                staged.Add(Plan(segment, mine.Length, isToReplace: true)!);
            }
        }

        return staged;
    }

    /// <summary>Removes staged files whose segments satisfy <paramref name="isToGo"/>.</summary>
    public void Remove(Func<SegmentKey, bool> isToGo)
    {
        foreach (var name in services.Disk.List(SegmentKey.StagedFolderOf(group)))
        {
            if (SegmentKey.TryParse(group, name, out var key) && isToGo(key))
            {
                services.Disk.Delete(key.StagedPath);
            }
        }

        services.Disk.DeleteEmptyDirectory(SegmentKey.StagedFolderOf(group));
    }

    /// <summary>Groups for which something is staged.</summary>
    public static IEnumerable<GroupId> Groups(IDisk disk)
    {
        foreach (var name in disk.List(SegmentKey.StagedRoot))
        {
            if (ulong.TryParse(name, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var group))
            {
                yield return new GroupId(group);
            }
        }
    }

    /// <summary>Plans the missing part of one segment; null if the local file already matches.</summary>
    /// <param name="wanted">The segment as the other replica has it.</param>
    /// <param name="applied">Bytes of the local file that this replica has applied.</param>
    /// <param name="isToReplace">Whether the local file is known to be damaged.</param>
    private StagedSegment? Plan(in SegmentInfo wanted, long applied, bool isToReplace)
    {
        // Behind the applied bytes may lie early frames that were never committed. Only the hash of a sealed segment tells them from the right ones.
        var file = WalkFile(wanted);
        var trusted = wanted.Generation == 0 && services.Level >= FrameReference.Level ? Math.Min(applied, file.WholeBytes) : file.WholeBytes;
        if (!isToReplace && (wanted.IsSealed ? file.WholeBytes : trusted) == wanted.Length && file.ToInfo(wanted.IsSealed) == wanted && HasFooter(wanted))
        {
            // A killed process may have written the file, so it is not known to be durable.
            using var kept = services.Files.Rent(KeyOf(wanted));
            kept.File.Sync();
            return null;
        }

        var staged = new StagedSegment(services, KeyOf(wanted), wanted);
        if (staged.Resume() < trusted)
        {
            staged.Adopt(services.Files.Read, trusted);
        }

        return staged;
    }

    private SegmentWalk WalkFile(in SegmentInfo segment)
    {
        var walk = new SegmentWalk(KeyOf(segment), services.Files.Read, services.Options.ReadChunkBytes);
        walk.Advance(segment.Length);
        return walk;
    }

    private bool HasFooter(in SegmentInfo segment)
    {
        try
        {
            return !segment.IsSealed || FooterReader.Read(services.Files, KeyOf(segment), segment.Length) is not null;
        }
        catch (StorageCorruptException)
        {
            return false;
        }
    }

    private SegmentKey KeyOf(SegmentInfo segment) => segment.KeyIn(group);

    private void RequireGrowth(in SegmentInfo mine, in SegmentInfo wanted)
    {
        var isSame = mine.IsSealed
            ? wanted == (mine.Hash.IsZero ? mine with { Hash = wanted.Hash } : mine)
            : wanted.Last >= mine.Last && wanted.Length >= mine.Length && wanted.FirstTimestamp == mine.FirstTimestamp;
        if (!isSame)
        {
            throw new InvalidDataException(
                $"Segment {mine.First} of group {group} differs from another replica's: they hold different messages under the same sequences.");
        }
    }
}
