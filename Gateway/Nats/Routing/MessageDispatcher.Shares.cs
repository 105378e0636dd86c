using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Bayou.Gateway.Routing;

/// <summary>The steps for <see cref="ShareGroups"/>. None is inlined, so that other messages pay nothing for them.</summary>
internal sealed partial class MessageDispatcher
{
    /// <summary>The dispatcher that collects the served groups: this one, or the one whose mapped messages it dispatches. Null for none.</summary>
    private MessageDispatcher? _noting;

    /// <summary>Used again for each message.</summary>
    private List<byte[]>? _served;

    /// <summary>Begins to note the queue groups that get the next message, where a shared subscription could send it a second time from a log.</summary>
    public void BeginNotingGroups()
    {
        _noting = this;
        _served?.Clear();
    }

    /// <summary>Returns the names of these groups, which are valid until the next <see cref="BeginNotingGroups"/>.</summary>
    public ReadOnlySpan<byte[]> EndNotingGroups()
    {
        _noting = null;
        return CollectionsMarshal.AsSpan(_served);
    }

    /// <summary>A shared subscription counts only if it gets the message in this cluster, and has members beyond it too.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void NoteServed(QueueGroupMatch group)
    {
        if (!ShareGroups.IsShare(group.Name)
            || (group.Weight > 0 && Array.Exists(group.Remotes, static remote => remote is not { Origin: null, Peer: not ClusterPeer })))
        {
            (_served ??= []).Add(group.Name);
        }
    }

    /// <summary>Whether a group leaves a message to its rivals. The ordinary group comes first and draws, so that all members have equal chances.</summary>
    /// <param name="group">A group that has rivals.</param>
    /// <param name="winner">The last group that has got the message.</param>
    /// <param name="source">The message's source. If another server has drawn already, it names only one side.</param>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool GivesWay<TSource>(QueueGroupMatch group, QueueGroupMatch? winner, TSource source)
        where TSource : struct, IMessageSource, allows ref struct
    {
        if (ShareGroups.IsShare(group.Name))
        {
            return winner == group.Rivals![0];
        }

        var weight = 0L;
        foreach (var share in group.Rivals!)
        {
            weight += source.Reaches(share) ? share.Weight : 0;
        }

        return weight > 0 && NextRandom() % (weight + group.Weight) < weight;
    }
}
