namespace Bayou.Gateway.Routing;

/// <summary>The servers that one message goes to, each with the queue groups for which it picks a member. Reused between messages.</summary>
internal sealed class PeerTargets
{
    private Target[] _targets = [];

    public int Count { get; private set; }

    public Peer Peer(int index) => _targets[index].Peer!;

    /// <summary>Names of queue groups with single blanks between them; empty where only plain subscriptions want the message.</summary>
    public ReadOnlySpan<byte> QueueGroups(int index) => _targets[index].Names.AsSpan(0, _targets[index].NamesLength);

    public void Clear() => Count = 0;

    public void Add(Peer peer) => FindOrAdd(peer);

    public void Add(Peer peer, ReadOnlySpan<byte> queueGroup)
    {
        ref var target = ref FindOrAdd(peer);
        var needed = target.NamesLength + 1 + queueGroup.Length;
        if (target.Names is null || target.Names.Length < needed)
        {
            Array.Resize(ref target.Names, Math.Max(64, 2 * needed));
        }

        if (target.NamesLength > 0)
        {
            target.Names[target.NamesLength++] = (byte)' ';
        }

        queueGroup.CopyTo(target.Names.AsSpan(target.NamesLength));
        target.NamesLength += queueGroup.Length;
    }

    private ref Target FindOrAdd(Peer peer)
    {
        for (var i = 0; i < Count; i++)
        {
            if (ReferenceEquals(_targets[i].Peer, peer))
            {
                return ref _targets[i];
            }
        }

        if (Count == _targets.Length)
        {
            Array.Resize(ref _targets, Math.Max(4, 2 * Count));
        }

        ref var added = ref _targets[Count++];
        added.Peer = peer;
        added.NamesLength = 0;
        return ref added;
    }

    private struct Target
    {
        public Peer? Peer;
        public byte[]? Names;
        public int NamesLength;
    }
}
