using Bayou.Workloads.Sites;

namespace Bayou.Workloads;

/// <summary>A backup of a whole site that was reported good, and now serves in a new store.</summary>
/// <param name="Name">For the story.</param>
/// <param name="Original">The site that was backed up.</param>
/// <param name="Copy">The site that was restored. It has the same accounts and no connection to others, and a check may change it.</param>
/// <param name="BegunAt">When the command began.</param>
/// <param name="EndedAt">When it ended.</param>
public sealed record RestoredBackup(string Name, Site Original, Site Copy, TimeSpan BegunAt, TimeSpan EndedAt);
