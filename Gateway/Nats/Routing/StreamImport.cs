using System.Text;
using Bayou.Gateway.Settings;
using Bayou.Records;

namespace Bayou.Gateway.Routing;

/// <summary>A stream imported from another account. Each local subscription that overlaps it gets a shadow subscription in the exporting account.</summary>
internal sealed class StreamImport(SubjectRouter exporter, ImportOptions options)
{
    private readonly SubjectRenaming _renaming = SubjectRenaming.Of(options);

    public ImportOptions Options { get; } = options;

    /// <summary>The exporter's router, which holds the shadow subscriptions.</summary>
    public SubjectRouter Router => exporter;

    /// <summary>The shadow of a subscription; null where none of its subjects is imported.</summary>
    public ClientSubscription? Shadow(ClientSubscription subscription) =>
        FindThere(subscription.Subject) is { } there ? new ClientSubscription(subscription, this, there) : null;

    /// <summary>The shadow of a leaf's interest; null where none of its subjects is imported.</summary>
    public PeerSubscription? Shadow(PeerSubscription interest) => FindThere(interest.Subject) is { } there
        ? new PeerSubscription(interest.Peer, exporter, there, interest.QueueGroup) { Weight = interest.Weight, Origin = interest.Origin, Import = this }
        : null;

    /// <summary>Translates a subject of the exporting account into the local subject.</summary>
    public bool TryBring(ReadOnlySpan<byte> there, out ReadOnlySpan<byte> here) => _renaming.TryBring(there, out here);

    /// <summary>The exporter's pattern for the imported part of a local one; null where none of its subjects is imported.</summary>
    public byte[]? FindThere(byte[] here)
    {
        var common = Wildcards.Intersect(Encoding.UTF8.GetString(here), Encoding.UTF8.GetString(_renaming.Here));
        return common is not null && _renaming.TrySend(Encoding.UTF8.GetBytes(common), out var there) ? there.ToArray() : null;
    }
}
