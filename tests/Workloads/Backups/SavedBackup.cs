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
    /// <summary>The key of the asked process when the command began; null for none.</summary>
    public string? FirstKey { get; init; }

    /// <summary>Keys that were replaced while the command ran. Generations outlast restarts, and need the key of the server that began them.</summary>
    public IEnumerable<string> ReplacedKeys => KeySettings.KeyIn(Keys) is { } last
        ? Site.FormerKeys.SkipWhile(key => FirstKey is not null && key != FirstKey).TakeWhile(key => key != last)
        : [];

    /// <summary>The beginning of each command line that restores it.</summary>
    public List<string> RestoreLine(World world) =>
        ["restore", "--from", world.Stage.PathOf(Place), .. Generation is null ? Array.Empty<string>() : ["--generation", Generation]];

    public override string ToString() => Generation is null ? Place : $"{Place}/{Generation}";
}
