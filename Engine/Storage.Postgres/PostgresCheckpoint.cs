using Bayou.Records;

namespace Bayou.Storage.Postgres;

/// <summary>A checkpoint in progress: it writes the groups' rows, after which the rows that they supersede can be removed.</summary>
internal sealed class PostgresCheckpoint(IReadOnlyList<GroupId> dirty, Func<GroupCheckpoint, GroupRow> rowOf, Action<IReadOnlyList<GroupRow>> complete)
    : ICheckpoint
{
    private readonly List<GroupRow> _groups = [];

    public IReadOnlyList<GroupId> DirtyGroups => dirty;

    public void Add(GroupCheckpoint group)
    {
        var added = rowOf(group);
        lock (_groups)
        {
            _groups.Add(added);
        }
    }

    public void Complete() => complete(_groups);
}
