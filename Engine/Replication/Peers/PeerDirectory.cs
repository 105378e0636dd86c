using System.Collections.Frozen;
using System.Collections.Immutable;
using Bayou.Storage;

namespace Bayou.Replication.Peers;

/// <summary>
/// Directory of the silos in the cluster: those in the metadata applied here, plus newer silos that have been heard and that the metadata does not list yet.
/// Readers see a consistent picture; the metadata group's worker replaces it.
/// </summary>
internal sealed class PeerDirectory(PeerDirectory.ClusterSnapshot initial)
{
    private ClusterSnapshot _current = initial;

    public ClusterSnapshot Current => Volatile.Read(ref _current);

    public void Replace(ClusterSnapshot picture) => Volatile.Write(ref _current, picture);

    /// <summary>One state of the cluster, as this silo knows it.</summary>
    public sealed record ClusterSnapshot(string OwnName, Guid OwnSilo, SiloStart Start)
    {
        public Guid Cluster { get; init; }

        /// <summary>This silo's number; none before it belongs to a cluster.</summary>
        public SiloNumber Own { get; init; }

        /// <summary>Every silo of the cluster, this one included, with the data it had when it was taken in.</summary>
        public FrozenDictionary<SiloNumber, PeerIdentity> Silos { get; private init; } = FrozenDictionary<SiloNumber, PeerIdentity>.Empty;

        /// <summary>The highest number that is known to have been given to a silo, which may be gone.</summary>
        public SiloNumber Newest { get; private init; }

        /// <summary>Names under which silos were heard, by directory id, where they differ from the metadata. They override the metadata's names.</summary>
        private ImmutableDictionary<Guid, string> Renamed { get; init; } = ImmutableDictionary<Guid, string>.Empty.Add(OwnSilo, OwnName);

        public string? NameOf(SiloNumber silo) => Silos.TryGetValue(silo, out var identity) ? identity.Name : null;

        /// <summary>Whether a silo was removed or replaced, and so never takes part again.</summary>
        public bool IsGone(SiloNumber silo) => !Silos.ContainsKey(silo) && silo.CompareTo(Newest) <= 0;

        /// <summary>
        /// The first request number of this start, so that an answer to a request of an earlier start matches no new request. The lower bits of the start (the
        /// last 16 of its epoch, and all random bits) keep starts apart for as long as an answer may take.
        /// </summary>
        public ulong FirstRequest => Start.Value << 32;

        /// <summary>The silo of this name; none if there is none.</summary>
        public SiloNumber NumberOf(string name)
        {
            foreach (var (number, identity) in Silos)
            {
                if (identity.Name == name)
                {
                    return number;
                }
            }

            return SiloNumber.None;
        }

        /// <summary>
        /// A copy in which these silos replace all silos numbered up to <paramref name="newest"/>. Newer silos known here stay, since the source of the list is
        /// behind.
        /// </summary>
        public ClusterSnapshot With(IEnumerable<KeyValuePair<SiloNumber, PeerIdentity>> silos, SiloNumber newest)
        {
            var newer = Silos.Where(silo => silo.Key.CompareTo(newest) > 0).ToList();
            var names = newer.Select(static silo => silo.Value.Name).ToHashSet(StringComparer.Ordinal);
            return this with
            {
                Silos = silos.Where(silo => !names.Contains(silo.Value.Name)).Concat(newer)
                    .ToFrozenDictionary(static silo => silo.Key, silo => AsHeard(silo.Value)),
                Newest = newest.CompareTo(Newest) > 0 ? newest : Newest,
            };
        }

        /// <summary>A copy in which a silo has a new name.</summary>
        public ClusterSnapshot WithName(Guid silo, string name) =>
            (this with { Renamed = Renamed.RemoveRange(Renamed.Where(pair => pair.Value == name).Select(static pair => pair.Key)).SetItem(silo, name) })
                .With(Silos, Newest);

        /// <summary>
        /// Whether the sender is a silo that joined after all those known here. Only the metadata gives out numbers, each once, so it is or was a member. Its
        /// frames must be accepted: it may lead the metadata, and then no other silo can tell this one about it.
        /// </summary>
        public bool IsNewcomer(in FrameHeader header) =>
            Own != SiloNumber.None
            && header.Cluster == Cluster
            && header.To == Own
            && header.From.CompareTo(Newest) > 0
            && !Silos.ContainsKey(header.From);

        /// <summary>
        /// A copy in which a newcomer replaces the older silo of the same name. <see cref="Newest"/> stays, since newcomers with smaller numbers may still be
        /// unknown here.
        /// </summary>
        public ClusterSnapshot WithNewcomer(string name, in FrameHeader header) => NumberOf(name).CompareTo(header.From) > 0 ? this : this with
        {
            Silos = Silos
                .Where(silo => silo.Value.Name != name)
                .Append(new(header.From, new PeerIdentity(name, header.Silo)))
                .ToFrozenDictionary(),
        };

        /// <param name="target">The silo that the frame is for.</param>
        /// <param name="starts">The target's newest start that is known here, and the start of this silo that the target knows.</param>
        public FrameHeader HeaderTo(SiloNumber target, (SiloStart Known, SiloStart Told) starts) =>
            new(Cluster, OwnSilo, Own, Start, target, starts.Known, starts.Told);

        private PeerIdentity AsHeard(PeerIdentity noted) => Renamed.TryGetValue(noted.Silo, out var name) ? noted with { Name = name }
            : Renamed.ContainsValue(noted.Name) ? noted.Nameless
            : noted;
    }
}

/// <summary>A silo by its configured name and the id of its data directory.</summary>
internal readonly record struct PeerIdentity(string Name, Guid Silo)
{
    /// <summary>The same silo after another one has taken its name, until it is heard under a new one.</summary>
    public PeerIdentity Nameless => this with { Name = Silo.ToString("N") };

    public override string ToString() => $"{Name} ({Silo:N})";
}
