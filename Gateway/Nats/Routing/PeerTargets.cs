namespace Bayou.Gateway.Routing;

/// <summary>The servers that pick members of queue groups for one message, each with its groups. Reused between messages.</summary>
internal sealed class PeerTargets
{
    private Target[] _targets = [];

    public int Count { get; private set; }

    public Peer Peer(int index) => _targets[index].Peer!;

    /// <summary>The import by which a leaf in another account gets the message; null for a peer in the message's account.</summary>
    public StreamImport? Import(int index) => _targets[index].Import;

    /// <summary>Names of queue groups with single blanks between them.</summary>
    public ReadOnlySpan<byte> QueueGroups(int index) => _targets[index].Names.AsSpan(0, _targets[index].NamesLength);

    public void Clear() => Count = 0;

    public bool Contains(Peer peer, StreamImport? import) => IndexOf(peer, import) >= 0;

    public void Add(Peer peer, StreamImport? import, ReadOnlySpan<byte> queueGroup)
    {
        ref var target = ref FindOrAdd(peer, import);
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

    private int IndexOf(Peer peer, StreamImport? import)
    {
        var index = Count - 1;
        while (index >= 0 && !(ReferenceEquals(_targets[index].Peer, peer) && ReferenceEquals(_targets[index].Import, import)))
        {
            index--;
        }

        return index;
    }

    private ref Target FindOrAdd(Peer peer, StreamImport? import)
    {
        if (IndexOf(peer, import) is >= 0 and var index)
        {
            return ref _targets[index];
        }

        if (Count == _targets.Length)
        {
            Array.Resize(ref _targets, Math.Max(4, 2 * Count));
        }

        ref var added = ref _targets[Count++];
        added.Peer = peer;
        added.Import = import;
        added.NamesLength = 0;
        return ref added;
    }

    private struct Target
    {
        public Peer? Peer;
        public StreamImport? Import;
        public byte[]? Names;
        public int NamesLength;
    }
}
