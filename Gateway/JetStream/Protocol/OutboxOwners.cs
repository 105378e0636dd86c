using Bayou.Gateway.Settings;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>
/// Says which <c>forward</c> of an account has which outbox. One that gets another name keeps its stream, which has its messages and its subjects. It finds
/// that stream by the subjects at first, and then by a note in its metadata.
/// </summary>
internal sealed class OutboxOwners(IReadOnlyList<LeafRemote> remotes, string account)
{
    /// <summary>The key in the metadata of an outbox. Its value is the stream that its owner's settings name, if that is another.</summary>
    public const string OwnerKey = "forward_as";

    private readonly ForwardOptions[] _forwards =
        [.. remotes.Where(remote => remote.Account == account).Select(static remote => remote.Forward).OfType<ForwardOptions>()];

    public static string? NoteIn(StreamConfig outbox) => outbox.Metadata?.GetValueOrDefault(OwnerKey);

    /// <summary>Whether an outbox may belong to one of the remotes.</summary>
    public bool MayOwn(StreamConfig outbox) => FindOwner(outbox) is not null || Array.Exists(_forwards, forward => Overlap(forward, outbox));

    /// <summary>The owner by note or by name; null for none.</summary>
    public ForwardOptions? FindOwner(StreamConfig outbox) =>
        Array.Find(_forwards, forward => forward.Stream == NoteIn(outbox)) ?? Array.Find(_forwards, forward => forward.Stream == outbox.Name);

    /// <summary>The name of the stream for a <c>forward</c>, which may not exist yet.</summary>
    /// <exception cref="IOException">Another remote has kept the stream of that name.</exception>
    public string Choose(ForwardOptions forward, IReadOnlyList<StreamConfig> outboxes)
    {
        var homeless = _forwards.Where(one => !outboxes.Any(outbox => FindOwner(outbox)?.Stream == one.Stream)).ToList();
        var chosen = outboxes.Where(outbox => (FindOwner(outbox) ?? homeless.Find(one => Overlap(one, outbox)))?.Stream == forward.Stream)
            .Select(static outbox => outbox.Name).OrderBy(name => name != forward.Stream).ThenBy(static name => name, StringComparer.Ordinal).FirstOrDefault();
        return chosen ?? (outboxes.Any(outbox => outbox.Name == forward.Stream)
            ? throw new IOException("it is the outbox of another remote, so this forward needs another name")
            : forward.Stream);
    }

    private static bool Overlap(ForwardOptions forward, StreamConfig outbox) =>
        forward.Subjects.Any(subject => outbox.Subjects.Any(other => Wildcards.Overlap(subject, other)));
}
