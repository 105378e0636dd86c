using Bayou.Gateway.Mqtt.Stores;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>The members of a shared subscription, in the order of their turns. Thousands may come or go at once, so no change searches the list.</summary>
internal sealed class MemberList
{
    private readonly LinkedList<MemberRecord> _inTurn = [];
    private readonly Dictionary<long, LinkedListNode<MemberRecord>> _byId = [];

    /// <summary>The ids of each session's members. Null until a member joins, which in most updates none does.</summary>
    private Dictionary<string, List<long>>? _bySession;

    public MemberList(MemberRecord[] members) => Array.ForEach(members, Add);

    public IEnumerable<MemberRecord> All => _inTurn;

    public int Count => _inTurn.Count;

    /// <summary>The number of members that have not unsubscribed.</summary>
    public int SubscribedCount { get; private set; }

    public MemberRecord? Find(long id) => _byId.GetValueOrDefault(id)?.Value;

    public List<MemberRecord> FindOfSession(string session)
    {
        _bySession ??= _inTurn.GroupBy(static member => member.Session, static member => member.Id, StringComparer.Ordinal)
            .ToDictionary(static ids => ids.Key, static ids => ids.ToList(), StringComparer.Ordinal);
        return _bySession.GetValueOrDefault(session)?.ConvertAll(id => _byId[id].Value) ?? [];
    }

    /// <summary>Adds a member whose turn comes last.</summary>
    public void Add(MemberRecord member)
    {
        _byId.Add(member.Id, _inTurn.AddLast(member));
        SubscribedCount += Weigh(member);
        if (_bySession?.TryAdd(member.Session, [member.Id]) == false)
        {
            _bySession[member.Session].Add(member.Id);
        }
    }

    /// <summary>Takes a new version of a member, which keeps its turn.</summary>
    public void Replace(MemberRecord member)
    {
        var place = _byId[member.Id];
        SubscribedCount += Weigh(member) - Weigh(place.Value);
        place.Value = member;
    }

    public void Remove(long id)
    {
        var place = _byId[id];
        _byId.Remove(id);
        _inTurn.Remove(place);
        _bySession?[place.Value.Session].Remove(id);
        SubscribedCount -= Weigh(place.Value);
    }

    private static int Weigh(MemberRecord member) => member.Window > 0 ? 1 : 0;
}
