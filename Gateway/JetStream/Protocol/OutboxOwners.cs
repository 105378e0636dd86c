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

    /// <summary>The name of the stream for a <c>forward</c>, which may not exist yet. It gets a number if another remote has kept the usual one.</summary>
    public string Choose(ForwardOptions forward, IReadOnlyList<StreamConfig> outboxes)
    {
        var unmatched = _forwards.Where(one => !outboxes.Any(outbox => FindOwner(outbox)?.Stream == one.Stream && Overlap(one, outbox))).ToList();
        var homeless = unmatched.FindAll(one => !outboxes.Any(outbox => FindHeir(outbox)?.Stream == one.Stream));
        var kept = outboxes.Where(outbox => (FindHeir(outbox) ?? homeless.Find(one => Overlap(one, outbox)))?.Stream == forward.Stream)
            .OrderBy(outbox => !Overlap(forward, outbox)).ThenBy(outbox => outbox.Name != forward.Stream)
            .ThenBy(static outbox => outbox.Name, StringComparer.Ordinal).FirstOrDefault();
        return kept?.Name ?? Enumerable.Range(2, outboxes.Count).Select(number => $"{forward.Stream}_{number}").Prepend(forward.Stream)
            .First(name => !outboxes.Any(outbox => outbox.Name == name));

        // An owner with none of the subjects gives way to a forward that has them, or the messages that wait would go to the wrong hub.
        ForwardOptions? FindHeir(StreamConfig outbox) =>
            FindOwner(outbox) is not { } owner ? null : Overlap(owner, outbox) ? owner : unmatched.Find(one => Overlap(one, outbox)) ?? owner;
    }

    private static bool Overlap(ForwardOptions forward, StreamConfig outbox) =>
        forward.Subjects.Any(subject => outbox.Subjects.Any(other => Wildcards.Overlap(subject, other)));
}
