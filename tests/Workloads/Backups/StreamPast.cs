using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Backups;

/// <summary>The deletions and restores that operators have asked for under one name, and the messages that the stream of that name owes after them.</summary>
public sealed class StreamPast(World world, string stream)
{
    private readonly List<Deletion> _deletions = [];
    private readonly List<Restore> _restores = [];

    public string Stream => stream;

    /// <summary>A restore that has ended without being reported done; null if there is none.</summary>
    public Restore? FailedRestore => _restores.Find(static restore => restore is { EndedAt: not null, Messages: null });

    /// <summary>Whether a deletion had been asked for by then.</summary>
    public bool WasDeletedBy(TimeSpan time) => _deletions.Exists(deletion => deletion.BegunAt <= time);

    /// <summary>The restore that was done when a reading began, and whose stream no deletion can have hit before that ended; null if there is none.</summary>
    public Restore? StandingRestore(TimeSpan begun, TimeSpan ended) =>
        _restores.FindLast(restore => restore.Messages is not null && restore.EndedAt <= begun && restore.BegunAt >= SafeFrom(ended));

    /// <summary>Whether a reading between these times must find a message.</summary>
    public bool Owes(Message message, TimeSpan begun, TimeSpan ended) =>
        (message.AcknowledgedAt <= begun && message.SentAt >= SafeFrom(ended)) || message.AcknowledgedAt <= StandingRestore(begun, ended)?.Backup.BegunAt;

    internal List<Deletion> FindDoubtful() => _deletions.FindAll(static deletion => deletion.IsInDoubt);

    internal Deletion BeginDeletion()
    {
        _deletions.Add(new Deletion(world.Now));
        return _deletions[^1];
    }

    internal Restore BeginRestore(StreamBackup backup)
    {
        _restores.Add(new Restore(backup, world.Now));
        return _restores[^1];
    }

    private TimeSpan SafeFrom(TimeSpan ended) =>
        _deletions.Where(one => one.BegunAt <= ended).Select(static one => one.IsInDoubt ? TimeSpan.MaxValue : one.EndedAt).DefaultIfEmpty().Max();

    public sealed record Restore(StreamBackup Backup, TimeSpan BegunAt)
    {
        public TimeSpan? EndedAt { get; set; }

        /// <summary>The count that it has reported; null unless it is done.</summary>
        public long? Messages { get; set; }
    }

    internal sealed record Deletion(TimeSpan BegunAt)
    {
        public TimeSpan EndedAt { get; set; } = TimeSpan.MaxValue;

        /// <summary>Whether a request had no final answer, and may still be carried out.</summary>
        public bool IsInDoubt { get; set; }
    }
}
