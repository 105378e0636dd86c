using Bayou.Records;

namespace Bayou.Storage.Postgres;

/// <summary>A checkpoint in progress: it writes the groups' rows, after which the rows that they supersede can be removed.</summary>
internal sealed class PostgresCheckpoint(IReadOnlyList<GroupId> dirty, Func<GroupId, MessageRange> messagesOf, Action<IReadOnlyList<CheckedInGroup>> complete)
    : ICheckpoint
{
    private readonly List<CheckedInGroup> _groups = [];

    public IReadOnlyList<GroupId> DirtyGroups => dirty;

    public void Add(GroupCheckpoint group)
    {
        var added = new CheckedInGroup(group, messagesOf(group.Group));
        lock (_groups)
        {
            _groups.Add(added);
        }
    }

    public void Complete() => complete(_groups);
}

/// <summary>A group's state as its owner gave it to a checkpoint, with its range of messages at that time.</summary>
internal sealed record CheckedInGroup(GroupCheckpoint Group, MessageRange Messages);
