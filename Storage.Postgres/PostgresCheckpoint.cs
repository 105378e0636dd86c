using Bayou.Records;

namespace Bayou.Storage.Postgres;

/// <summary>A checkpoint under way: new rows for the groups, after which what they replace can go.</summary>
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

/// <summary>A group as its owner gave it to a checkpoint, and which messages it had then.</summary>
internal sealed record CheckedInGroup(GroupCheckpoint Group, MessageRange Messages);
