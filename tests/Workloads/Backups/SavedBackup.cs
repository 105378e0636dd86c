using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Backups;

/// <summary>A backup that <c>bayou backup</c> has reported good.</summary>
/// <param name="Site">The site that it is of.</param>
/// <param name="Place">Name of its file or directory.</param>
/// <param name="Generation">Null for a file.</param>
/// <param name="BegunAt">When the command began.</param>
/// <param name="EndedAt">When it ended.</param>
/// <param name="Keys">The settings that named the site's keys then.</param>
public sealed record SavedBackup(Site Site, string Place, string? Generation, TimeSpan BegunAt, TimeSpan EndedAt, JsonObject Keys)
{
    /// <summary>The beginning of each command line that restores it.</summary>
    public List<string> RestoreLine(World world) =>
        ["restore", "--from", world.Stage.PathOf(Place), .. Generation is null ? Array.Empty<string>() : ["--generation", Generation]];

    public override string ToString() => Generation is null ? Place : $"{Place}/{Generation}";
}
