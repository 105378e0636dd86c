using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The response to an action; null properties are left out.</summary>
internal sealed record ActionReport
{
    /// <summary>Why the action failed; null on success.</summary>
    public string? Error { get; init; }

    /// <summary>Valid names that the caller could have used instead.</summary>
    public IReadOnlyList<string>? Allowed { get; init; }

    /// <summary>Description of what was done, or would be.</summary>
    public string? Message { get; init; }

    /// <summary>Whether something was changed, or would be; false if everything was already as requested.</summary>
    public bool? Changed { get; init; }

    /// <summary>Whether this was a dry run, which changes nothing.</summary>
    public bool? DryRun { get; init; }

    /// <summary>Replicas that an action on the cluster moves, or would move.</summary>
    public IReadOnlyList<ReplicaMove>? Moves { get; init; }

    /// <summary>Effect of an action on a channel.</summary>
    public ChannelEffect? Effect { get; init; }

    public IReadOnlyList<string>? Warnings { get; init; }

    public static ActionReport Of(AdminResult result, bool dryRun) => result.Outcome is AdminOutcome.Done or AdminOutcome.Unchanged
        ? new ActionReport
        {
            Message = result.Message,
            Changed = result.Outcome == AdminOutcome.Done,
            DryRun = dryRun,
            Moves = result.Effect is null ? result.Moves : null,
            Effect = result.Effect,
            Warnings = result.Warnings,
        }
        : Failed(result.Message, result.Allowed);

    public static ActionReport Failed(string error, IReadOnlyList<string> allowed) => new() { Error = error, Allowed = allowed.Count > 0 ? allowed : null };
}
