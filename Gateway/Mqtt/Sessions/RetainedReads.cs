using RetainedRead = Bayou.Gateway.Mqtt.Sessions.Session.RetainedRead;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// The retained messages that a session has yet to read, in the order of its subscriptions. A filter has one place, so that a client which subscribes again
/// and again adds few. One SUBSCRIBE may bring tens of thousands, so no change moves the others.
/// </summary>
internal sealed class RetainedReads
{
    private readonly LinkedList<RetainedRead> _inTurn = [];
    private readonly Dictionary<string, LinkedListNode<RetainedRead>> _byFilter = new(StringComparer.Ordinal);

    public IEnumerable<RetainedRead> All => _inTurn;

    public RetainedRead? First => _inTurn.First?.Value;

    public RetainedRead? Find(string filter) => _byFilter.GetValueOrDefault(filter)?.Value;

    /// <summary>Adds a read as the last, or in the place of the one that its filter has.</summary>
    public void Set(RetainedRead read)
    {
        if (_byFilter.TryGetValue(read.Filter, out var place))
        {
            place.Value = read;
        }
        else
        {
            _byFilter.Add(read.Filter, _inTurn.AddLast(read));
        }
    }

    public void Remove(string filter)
    {
        if (_byFilter.Remove(filter, out var place))
        {
            _inTurn.Remove(place);
        }
    }
}
