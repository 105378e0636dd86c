using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Administration;

/// <summary>Answers to an operator for actions on channels. Pure.</summary>
internal static class ChannelAnswers
{
    /// <summary>The option that a refusal suggests for overriding it.</summary>
    private const string Force = "force";

    private const int MaxNamed = 5;

    public static AdminResult NotFound(string channel, IReadOnlyCollection<string> known) => new()
    {
        Outcome = AdminOutcome.NotFound,
        Message = known.Count == 0 ? $"There is no channel {channel}, nor any other." : $"There is no channel {channel}.",
        Allowed = SimilarNames.To(channel, known),
    };

    public static AdminResult Unchanged(string channel, string message) =>
        new() { Outcome = AdminOutcome.Unchanged, Message = message, Effect = new ChannelEffect { Channel = channel } };

    public static AdminResult Purged(ChannelEffect effect, bool dryRun) => new()
    {
        Outcome = AdminOutcome.Done,
        Message = $"{Count(effect.Messages, "message")} of {Described(effect.Channel)} {(dryRun || effect.Messages == 1 ? Goes(dryRun) : "go")}; "
            + $"it {(dryRun ? "would begin" : "begins")} with {effect.FirstSeq}.",
        Effect = effect,
    };

    /// <param name="channel">The channel.</param>
    /// <param name="sequence">The message's sequence; null in a dry run.</param>
    public static AdminResult Published(string channel, ulong? sequence) => new()
    {
        Outcome = AdminOutcome.Done,
        Message = sequence is null ? $"A message goes to channel {channel}." : $"It is message {sequence} of channel {channel}.",
        Effect = new ChannelEffect { Channel = channel, LastSeq = sequence },
    };

    public static AdminResult NotPublished(string channel, string error) =>
        new() { Outcome = AdminOutcome.Refused, Message = $"Channel {channel} does not take the message: {error}." };

    public static AdminResult MessageDeleted(string channel, ulong sequence, ChannelChange change, bool dryRun) => change.Outcome switch
    {
        ChannelChangeOutcome.Done => new AdminResult
        {
            Outcome = AdminOutcome.Done,
            Message = $"Message {sequence} of {Described(channel)} {(dryRun ? "would be" : "is")} deleted.",
            Effect = new ChannelEffect { Channel = channel, Messages = 1, FirstSeq = change.FirstSequence, LastSeq = change.LastSequence },
        },
        ChannelChangeOutcome.TooMany => new AdminResult
        {
            Outcome = AdminOutcome.Refused,
            Message = $"Too many messages of {Described(channel)} were deleted one by one.",
            Allowed = ["purge, up to a sequence"],
        },
        _ => Unchanged(channel, $"The {Described(channel)} has no message {sequence}."),
    };

    public static AdminResult Deleted(string channel, ChannelChange change, bool dryRun = false)
    {
        var effect = new ChannelEffect
        {
            Channel = channel,
            Messages = change.Messages ?? change.LastSequence + 1 - change.FirstSequence,
            Durables = change.Durables,
            Clients = change.Receivers,
        };
        return change.Outcome switch
        {
            ChannelChangeOutcome.InUse => InUse($"Channel {channel}", change),
            ChannelChangeOutcome.Done => new AdminResult
            {
                Outcome = AdminOutcome.Done,
                Message = $"Channel {channel} {Goes(dryRun)}, with {Count(effect.Messages, "message")} and {Count((ulong)change.Durables.Count, "durable")}.",
                Effect = effect,
                Warnings = Warnings(change),
            },
            _ => Unchanged(channel, $"There is no channel {channel}."),
        };
    }

    /// <summary>The messages and subscribers of a channel without a leader are unknown, so only force deletes it.</summary>
    public static AdminResult DeletedUnseen(string channel, bool force, bool dryRun) => force
        ? new AdminResult
        {
            Outcome = AdminOutcome.Done,
            Message = $"Channel {channel} {Goes(dryRun)}.",
            Effect = new ChannelEffect { Channel = channel },
            Warnings = [$"Channel {channel} does not answer. All its messages and durables are lost, also if its servers come back."],
        }
        : new AdminResult
        {
            Outcome = AdminOutcome.Unavailable,
            Message = $"Channel {channel} does not answer. With force it goes all the same, with all its messages and durables.",
            Allowed = [Force],
        };

    public static AdminResult DurableMoved(string channel, DurableKey durable, ulong next, ChannelChange change)
    {
        if (change.Outcome != ChannelChangeOutcome.Done)
        {
            return NotOneDurable(channel, durable, change);
        }

        var isMoved = change.Again > 0 || change.Skipped > 0;
        var place = next > change.LastSequence ? "what is published next" : $"message {next}";
        var what = $"Durable {change.Durables[0]} of channel {channel} goes on with {place}";
        return new AdminResult
        {
            Outcome = isMoved ? AdminOutcome.Done : AdminOutcome.Unchanged,
            Message = isMoved ? $"{what}: {Count(change.Again, "message")} again, {Count(change.Skipped, "message")} skipped." : $"{what} already.",
            Effect = new ChannelEffect
            {
                Channel = channel,
                FirstSeq = change.FirstSequence,
                LastSeq = change.LastSequence,
                Again = change.Again,
                Skipped = change.Skipped,
                Durables = change.Durables,
            },
        };
    }

    public static AdminResult DurableDeleted(string channel, DurableKey durable, ChannelChange change, bool dryRun = false) => change.Outcome switch
    {
        ChannelChangeOutcome.InUse => InUse($"Durable {change.Durables[0]}", change),
        ChannelChangeOutcome.Done => new AdminResult
        {
            Outcome = AdminOutcome.Done,
            Message = $"Durable {change.Durables[0]} {Goes(dryRun)} from channel {channel}, with its position.",
            Effect = new ChannelEffect
            {
                Channel = channel,
                FirstSeq = change.FirstSequence,
                LastSeq = change.LastSequence,
                Durables = change.Durables,
                Clients = change.Receivers,
            },
            Warnings = Warnings(change),
        },
        _ => NotOneDurable(channel, durable, change),
    };

    private static AdminResult NotOneDurable(string channel, DurableKey durable, ChannelChange change) => change.Outcome == ChannelChangeOutcome.Ambiguous
        ? new AdminResult
        {
            Outcome = AdminOutcome.Refused,
            Message = $"Channel {channel} has {change.Durables.Count} durables {durable}; say whose, or of which queue group.",
            Allowed = [.. change.Durables.Select(static found => found.QueueGroup is { } group ? $"queue_group {group}" : $"client_id {found.ClientId}")],
        }
        : Unchanged(channel, $"Channel {channel} has no durable {durable}.");

    private static AdminResult InUse(string what, ChannelChange change)
    {
        var clients = change.Receivers.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal).ToList();
        var named = string.Join(", ", clients.Take(MaxNamed)) + (clients.Count > MaxNamed ? ", ..." : "");
        return new AdminResult
        {
            Outcome = AdminOutcome.Refused,
            Message = $"{what} is in use by {(clients.Count == 0 ? "a client that came just now" : named)}. With force it goes all the same.",
            Allowed = [Force],
        };
    }

    private static IReadOnlyList<string> Warnings(ChannelChange change) => change.Receivers.Count == 0
        ? []
        : [$"{Count((ulong)change.Receivers.Count, "subscription")} of clients end, and the clients are not told, since the protocol has no word for that: "
            + "they receive nothing more until they subscribe anew."];

    private static string Described(string channel) => new ChannelName(channel).Described;

    private static string Goes(bool dryRun) => dryRun ? "would go" : "goes";

    private static string Count(ulong count, string thing) => count == 1 ? $"1 {thing}" : $"{count} {thing}s";
}
