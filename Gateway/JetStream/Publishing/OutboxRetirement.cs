using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.JetStream.Publishing;

/// <summary>
/// Tells whether this server sends the subjects of an outbox to the hub directly, because its remote has lost <c>forward</c>. The outbox must not store them
/// then, nor the hub's own messages, or all would be sent again when <c>forward</c> is back. Any thread.
/// </summary>
internal sealed class OutboxRetirement(CurrentSettings settings, string account)
{
    private volatile Verdict? _last;

    public bool IsRetired(StreamConfig outbox)
    {
        var remotes = settings.Options.Leaves.Remotes;
        return (_last is { } last && ReferenceEquals(last.Remotes, remotes) && ReferenceEquals(last.Outbox, outbox) ? last : _last = Judge(remotes, outbox))
            .IsRetired;
    }

    private Verdict Judge(IReadOnlyList<LeafRemote> remotes, StreamConfig outbox)
    {
        var sendsDirectly = remotes.Any(remote => remote.Account == account && remote is { Forward: null, IsDisabled: false });
        return new Verdict(remotes, outbox, sendsDirectly && !new OutboxOwners(remotes, account).MayOwn(outbox));
    }

    private sealed record Verdict(IReadOnlyList<LeafRemote> Remotes, StreamConfig Outbox, bool IsRetired);
}
