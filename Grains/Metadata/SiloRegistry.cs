using Bayou.Grains.Metadata.Log;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Google.Protobuf;

namespace Bayou.Grains.Metadata;

/// <summary>
/// The silos of the cluster, by the numbers under which their replicas vote. Pure. Invariants: a number is never reused; a name belongs to one silo at a time,
/// and all earlier silos of that name have been replaced.
/// </summary>
internal sealed class SiloRegistry
{
    private const ulong UnknownSilos = 100;

    private readonly SortedDictionary<SiloNumber, SiloEntry> _silos = [];
    private ulong _next = 1;
    private ulong _founders;

    public IReadOnlyDictionary<SiloNumber, SiloEntry> All => _silos;

    /// <summary>Silos of the cluster, including leaving ones, in order of their numbers.</summary>
    public IEnumerable<SiloNumber> Present => _silos.Where(pair => !pair.Value.IsGone).Select(pair => pair.Key);

    /// <summary>Silos that may be given replicas, in order of their numbers.</summary>
    public IEnumerable<SiloNumber> Active => _silos.Where(pair => pair.Value is { IsGone: false, IsLeaving: false }).Select(pair => pair.Key);

    /// <summary>Silos that are to leave, in order of their numbers.</summary>
    public IEnumerable<SiloNumber> Leaving => _silos.Where(pair => pair.Value is { IsGone: false, IsLeaving: true }).Select(pair => pair.Key);

    /// <summary>The silo that was given its number last; it may be gone.</summary>
    public SiloNumber Newest => new(_next - 1);

    /// <summary>The silos that the cluster began with, as they were then.</summary>
    public IEnumerable<PeerIdentity> Founders => _silos.Where(pair => pair.Key.Value <= _founders).Select(pair => pair.Value.Identity);

    /// <summary>Whether any silo has told its tags.</summary>
    public bool AreTagged => _silos.Values.Any(static silo => silo.Tags is not null);

    public SiloNumber Find(Guid silo) => _silos.FirstOrDefault(pair => pair.Value.Identity.Silo == silo).Key;

    /// <summary>
    /// Whether a silo has the tags that a stream asks for, in any letter case, and none of those that begin with <c>!</c>. Until a silo has told its tags, it
    /// suits only streams without any.
    /// </summary>
    public bool Suits(SiloNumber silo, IEnumerable<string>? tags) => tags is null || tags.All(tag => _silos[silo].Tags is { } own
        && own.Contains(tag.TrimStart('!'), StringComparer.OrdinalIgnoreCase) != tag.StartsWith('!'));

    /// <summary>Whether a silo with these tags wants no replicas.</summary>
    public static bool Excludes(IReadOnlyList<string>? tags) => tags?.Contains("!jetstream", StringComparer.OrdinalIgnoreCase) == true;

    /// <summary>The tags that rule out a silo, if too few silos are left for the replicas; else null.</summary>
    public string[]? FindUnmetTags(IReadOnlyList<string> tags, int replicas) =>
        Active.Count(silo => Suits(silo, tags)) >= replicas ? null : [.. tags.Where(tag => Active.Any(silo => !Suits(silo, [tag])))];

    /// <summary>The silo that currently has this name.</summary>
    public SiloNumber BearerOf(string name) => _silos.FirstOrDefault(pair => !pair.Value.IsGone && pair.Value.Identity.Name == name).Key;

    /// <summary>Gives a silo its number, and says which silo it replaces: none if no current silo has its name.</summary>
    public SiloNumber Add(PeerIdentity identity, out SiloNumber replaced)
    {
        replaced = BearerOf(identity.Name);
        if (replaced != SiloNumber.None)
        {
            Change(replaced, entry => entry with { IsGone = true });
        }

        var number = new SiloNumber(_next++);
        _silos.Add(number, new SiloEntry(identity));
        return number;
    }

    /// <summary>Updates the entry of a known silo.</summary>
    public void Change(SiloNumber silo, Func<SiloEntry, SiloEntry> change) => _silos[silo] = change(_silos[silo]);

    /// <summary>Gives a silo another name, and takes it from the silo that had it.</summary>
    public void Rename(SiloNumber silo, string name)
    {
        if (BearerOf(name) is var bearer && bearer != SiloNumber.None)
        {
            Change(bearer, static entry => entry with { Identity = entry.Identity.Nameless });
        }

        Change(silo, entry => entry with { Identity = entry.Identity with { Name = name } });
    }

    /// <summary>Marks all silos but one as gone, and skips the next numbers: the lost silos may have given them to silos that are unknown here.</summary>
    public void KeepOnly(SiloNumber survivor)
    {
        foreach (var silo in Present.ToList())
        {
            Change(silo, entry => entry with { IsGone = silo != survivor, IsLeaving = false, IsDrained = false });
        }

        _next += UnknownSilos;
    }

    /// <summary>Records a start of a silo; false if it is not newer than the recorded one, which then stays.</summary>
    public bool NoteStart(SiloNumber silo, SiloStart start)
    {
        if (!_silos.TryGetValue(silo, out var entry) || !start.IsNewerThan(entry.Start))
        {
            return false;
        }

        _silos[silo] = entry with { Start = start };
        return true;
    }

    /// <summary>Records the current silos as the founders.</summary>
    public void NoteFounders() => _founders = _next - 1;

    public void Save(MetadataState state)
    {
        state.NextSilo = _next;
        state.Founders = _founders;
        foreach (var (number, entry) in _silos)
        {
            state.Silos.Add(new SiloRecord
            {
                Number = number.Value,
                Name = entry.Identity.Name,
                Silo = ByteString.CopyFrom(entry.Identity.Silo.ToByteArray()),
                IsGone = entry.IsGone,
                IsLeaving = entry.IsLeaving,
                IsDrained = entry.IsDrained,
                Start = entry.Start.Value,
                Tags = { entry.Tags ?? [] },
                IsTagged = entry.Tags is not null,
            });
        }
    }

    public void Restore(MetadataState state)
    {
        _silos.Clear();
        _next = state.NextSilo;
        _founders = state.Founders;
        foreach (var silo in state.Silos)
        {
            _silos.Add(
                new SiloNumber(silo.Number),
                new SiloEntry(new PeerIdentity(silo.Name, new Guid(silo.Silo.Span)))
                {
                    IsGone = silo.IsGone,
                    IsLeaving = silo.IsLeaving,
                    IsDrained = silo.IsDrained,
                    Start = new SiloStart(silo.Start),
                    Tags = silo.IsTagged ? [.. silo.Tags] : null,
                });
        }
    }

    /// <summary>A silo as the metadata knows it.</summary>
    public readonly record struct SiloEntry(PeerIdentity Identity)
    {
        /// <summary>Whether the silo was removed, or replaced by another of its name, and so no longer belongs to the cluster.</summary>
        public bool IsGone { get; init; }

        /// <summary>Whether the silo is removed as soon as it has nothing left.</summary>
        public bool IsLeaving { get; init; }

        /// <summary>Whether the silo is to lead nothing.</summary>
        public bool IsDrained { get; init; }

        /// <summary>The silo's newest recorded start; none before the first.</summary>
        public SiloStart Start { get; init; }

        /// <summary>Tags by which streams choose their silos; null until the silo has told them.</summary>
        public IReadOnlyList<string>? Tags { get; init; }
    }
}
