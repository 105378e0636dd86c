using System.IO.Hashing;
using System.Text;
using Bayou.Replication.Peers;
using Google.Protobuf;
using Wire = Bayou.Replication.Peers.Wire;

namespace Bayou.Replication.Formation;

/// <summary>
/// Formation of a cluster whose configuration names its peers. Pure. A cluster is founded once:
/// <list type="bullet">
/// <item>A silo founds one only after every configured peer has said that it belongs to none, and that it sees the very same
/// silos, by the ids of their directories, as this one does. All of them then found the same cluster, each by itself.</item>
/// <item>If any peer belongs to a cluster, this one never founds another. Named among its founders, it takes its place, which is still unused; otherwise, as
/// after the loss of its disk, it asks to be taken in as a new silo.</item>
/// </list>
/// A founder whose directory is lost before all have founded leaves its peers without agreement until it is back, under a new
/// id, and all of them have heard of that. Founders whose configurations name different founders would wait for ever, so they give up.
/// This relies on the links: after a message from a new directory, no message from the old one arrives.
/// <para>
/// A silo whose disk has lost the metadata of its cluster founds none either: it waits for a peer that knows that cluster. When no peer does, or
/// one belongs to another cluster, the data on its disk are useless, and the operator has to know.
/// </para>
/// </summary>
internal sealed class ClusterFormation : IFormation
{
    private readonly PeerIdentity _own;
    private readonly IReadOnlyList<string> _peers;
    private readonly bool _mayFound;
    private readonly Guid _cluster;
    private readonly SortedDictionary<string, Heard> _heard = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _found = new(StringComparer.Ordinal);
    private bool _joins;

    /// <param name="own">This silo.</param>
    /// <param name="peers">The names of the other founders.</param>
    /// <param name="mayFound">Whether this silo is one of those that found a cluster; otherwise it waits to be taken in.</param>
    /// <param name="cluster">The cluster that this silo's data belong to, though they do not hold its metadata; empty if there is none.</param>
    public ClusterFormation(PeerIdentity own, IReadOnlyList<string> peers, bool mayFound, Guid cluster = default)
    {
        _own = own;
        _peers = peers;
        _mayFound = mayFound;
        _cluster = cluster;
    }

    /// <summary>Why the cluster does not take this silo in; null if it has not refused.</summary>
    public string? Refusal { get; private set; }

    /// <summary>State of the formation, for the operator.</summary>
    public string Outlook
    {
        get
        {
            string[] missing = [.. _peers.Where(peer => !_heard.ContainsKey(peer))];
            return Refusal ?? (_joins ? "for the cluster to take this server in"
                : IsBound ? $"for a peer that belongs to cluster {_cluster}, whose metadata this server does not have"
                : !_mayFound ? "for a cluster to join"
                : missing.Length > 0 ? $"for {string.Join(" and ", missing)} to form the cluster with this server"
                : "for its peers to find each other");
        }
    }

    /// <summary>The formation message that is sent to every peer repeatedly, until this silo belongs to a cluster.</summary>
    public Wire.Formation Word
    {
        get
        {
            var word = new Wire.Formation { Name = _own.Name, Joins = _joins };
            word.Unformed.Add(Seen().Where(identity => !IsBound || identity != _own).Select(identity => ToWire(identity, SiloNumber.None)));
            if (_mayFound && _peers.Count > 0)
            {
                word.Peers.Add(Founders);
            }

            return word;
        }
    }

    /// <summary>The peers to contact. A silo that is to join a cluster knows no peer by name, so it asks every peer that is found.</summary>
    public IEnumerable<string> Peers => _peers.Count > 0 ? _peers.Order(StringComparer.Ordinal) : _found;

    public Wire.Formation WordTo(string peer) => Word;

    public void OnPeerFound(string peer) => _found.Add(peer);

    public FormationStep Decide()
    {
        var seen = Seen();
        if (IsBound)
        {
            return _peers.Count > 0 && seen.Count == _peers.Count + 1
                ? new FormationStep.Orphaned($"the metadata of cluster {_cluster} is lost here, and no peer belongs to that cluster")
                : FormationStep.Wait;
        }

        var agree = _mayFound
            && seen.Count == _peers.Count + 1
            && _peers.All(peer => _heard.TryGetValue(peer, out var heard) && heard.Unformed.SequenceEqual(seen));
        return agree ? new FormationStep.Found(ClusterOf(seen), seen) : FormationStep.Wait;
    }

    public FormationStep OnWord(string peer, Guid silo, Wire.Formation word)
    {
        if (word.Cluster.IsEmpty)
        {
            if (Contradicts(word))
            {
                return new FormationStep.Contradicted(
                    $"this server is to form a cluster of {string.Join(", ", Founders)}, and its peer {peer} one of {string.Join(", ", word.Peers)}");
            }

            if (_peers.Contains(peer))
            {
                _heard[peer] = new Heard(new PeerIdentity(peer, silo), [.. word.Unformed.Select(FromWire)]);
            }

            return Decide();
        }

        var cluster = new Guid(word.Cluster.Span);
        if (IsBound && cluster != _cluster)
        {
            return new FormationStep.Orphaned($"the metadata of cluster {_cluster} is lost here, and peer {peer} belongs to cluster {cluster}");
        }

        List<PeerIdentity> founders = [.. word.Founders.Select(FromWire)];
        if (founders.Contains(_own))
        {
            return new FormationStep.Found(cluster, founders);
        }

        _joins = true;
        Refusal = word.Refusal.Length > 0 ? word.Refusal : null;
        return JoinIfListed(_own, word);
    }

    /// <summary>The next step after a cluster has answered: the silo joins once the cluster lists its directory, and waits until then.</summary>
    public static FormationStep JoinIfListed(PeerIdentity own, Wire.Formation answer)
    {
        var silos = answer.Silos.ToDictionary(entry => new SiloNumber(entry.Number), FromWire);
        var number = silos.FirstOrDefault(pair => pair.Value.Silo == own.Silo).Key;
        return number == SiloNumber.None
            ? FormationStep.Wait
            : new FormationStep.Join(new Guid(answer.Cluster.Span), number, silos, Math.Max(1, (int)answer.Level));
    }

    public static Wire.Silo ToWire(PeerIdentity identity, SiloNumber number) => new()
    {
        Name = identity.Name,
        Directory = ByteString.CopyFrom(identity.Silo.ToByteArray()),
        Number = number.Value,
    };

    private static PeerIdentity FromWire(Wire.Silo silo) => new(silo.Name, new Guid(silo.Directory.Span));

    private bool IsBound => _cluster != Guid.Empty;

    /// <summary>The names of the founders, sorted.</summary>
    private IEnumerable<string> Founders => _peers.Append(_own.Name).Order(StringComparer.Ordinal);

    /// <summary>Whether a peer wants to found a cluster with this silo, but names other founders than this silo does.</summary>
    private bool Contradicts(Wire.Formation word) =>
        _mayFound && _peers.Count > 0 && word.Peers.Contains(_own.Name) && !word.Peers.Order(StringComparer.Ordinal).SequenceEqual(Founders);

    /// <summary>All silos known to be without a cluster, this one included, in the order in which they would be numbered.</summary>
    private List<PeerIdentity> Seen() =>
        [.. _heard.Values.Select(heard => heard.Identity).Append(_own).OrderBy(identity => identity.Name, StringComparer.Ordinal)];

    /// <summary>Derives the cluster id from the founders: the same founders always get the same id, and other founders never do.</summary>
    public static Guid ClusterOf(IEnumerable<PeerIdentity> founders)
    {
        var hash = new XxHash128();
        foreach (var founder in founders)
        {
            hash.Append(Encoding.UTF8.GetBytes(founder.Name));
            hash.Append(founder.Silo.ToByteArray());
        }

        return new Guid(hash.GetCurrentHash());
    }

    private sealed record Heard(PeerIdentity Identity, IReadOnlyList<PeerIdentity> Unformed);
}

/// <summary>Steps of a silo on its way into a cluster.</summary>
internal abstract record FormationStep
{
    public static readonly FormationStep Wait = new Waiting();

    /// <summary>Found a cluster of these founders, or take this silo's place in it. Founders are numbered from 1 in this order.</summary>
    internal sealed record Found(Guid Cluster, IReadOnlyList<PeerIdentity> Founders) : FormationStep;

    /// <summary>The cluster has taken this silo in, and names its silos and the format level in use.</summary>
    internal sealed record Join(Guid Cluster, SiloNumber Number, IReadOnlyDictionary<SiloNumber, PeerIdentity> Silos, int Level) : FormationStep;

    /// <summary>The configurations of the founders exclude each other.</summary>
    internal sealed record Contradicted(string Reason) : FormationStep;

    /// <summary>This silo's data belong to a cluster whose metadata they lack, and to which none of its peers belongs.</summary>
    internal sealed record Orphaned(string Reason) : FormationStep;

    private sealed record Waiting : FormationStep;

    /// <summary>All servers are there, and none is in the cluster that took this silo in. <paramref name="Peer"/> is in another one.</summary>
    internal sealed record Deserted(string Peer) : FormationStep;
}
