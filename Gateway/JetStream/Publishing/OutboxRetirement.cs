using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Publishing;

/// <summary>
/// Tells whether this server sends a subject of an outbox to the hub directly, because its <c>forward</c> is gone or lacks that subject. The outbox must not
/// store it then, nor the hub's own messages, or the hub would get them again. Any thread.
/// </summary>
internal sealed class OutboxRetirement(CurrentSettings settings, string account)
{
    private volatile Verdict? _last;

    /// <summary>Whether the outbox must pass a message over.</summary>
    public bool Excludes(StreamConfig outbox, in PublishedMessage message)
    {
        var remotes = settings.Options.Leaves.Remotes;
        var verdict = _last is { } last && ReferenceEquals(last.Remotes, remotes) && ReferenceEquals(last.Outbox, outbox)
            ? last
            : _last = new Verdict(remotes, outbox, FindStored(remotes, outbox));

        // A connection is dropped before the new settings apply, and what it still reads has passed the fence of the former ones.
        return !verdict.Stores(message.Subject) || message.Publisher is { IsDropped: true };
    }

    private byte[][]? FindStored(IReadOnlyList<LeafRemote> remotes, StreamConfig outbox)
    {
        var owners = new OutboxOwners(remotes, account);
        if (owners.FindOwner(outbox) is { } owner)
        {
            // The subjects differ while an edit is under way or refused, and while another server of the cluster has other settings.
            return outbox.Subjects.Except(owner.Subjects, StringComparer.Ordinal).Any() ? [.. owner.Subjects.Select(Encoding.UTF8.GetBytes)] : null;
        }

        var sendsDirectly = remotes.Any(remote => remote.Account == account && !remote.IsDisabled);
        return sendsDirectly && !owners.MayOwn(outbox) ? [] : null;
    }

    /// <summary>The patterns that an outbox stores under some settings; null for all of its own.</summary>
    private sealed record Verdict(IReadOnlyList<LeafRemote> Remotes, StreamConfig Outbox, byte[][]? Stored)
    {
        public bool Stores(ReadOnlySpan<byte> subject)
        {
            foreach (var pattern in Stored ?? [])
            {
                if (Wildcards.Matches(pattern, subject))
                {
                    return true;
                }
            }

            return Stored is null;
        }
    }
}
