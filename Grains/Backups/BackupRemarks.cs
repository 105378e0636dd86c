using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Backups;

/// <summary>The sentences that a backup keeps about what it lacks. The command that makes it shows them, and so do those that check or restore it.</summary>
internal static class BackupRemarks
{
    private const string MayLack = "so a message that moved between streams meanwhile may be missing";

    public static Remark NoMoment => new()
    {
        Text = $"The servers did not all pause in time. Each stream is of its own time, {MayLack}.",
        IsFault = true,
    };

    /// <summary>No fault, since the backup is as good as all that this server could make.</summary>
    public static Remark OlderServer(string? name) => new()
    {
        Text = $"{(name is null ? "The server" : $"Server {name}")} is of an older version. Each stream is of its own time, {MayLack}.",
    };

    public static Remark Late(SavedChannel channel) => new()
    {
        Text = $"The {NameOf(channel)} is of a later time than the others, since its server did not keep it as it was, {MayLack}.",
        IsFault = true,
    };

    public static Remark Missing(SavedChannel channel, string reason) => new() { Text = $"The {NameOf(channel)} is missing: {reason}.", IsFault = true };

    public static Remark Unfinished(SavedChannel channel) => Missing(channel, "it is being restored. If its restore has broken off, delete it");

    public static Remark Closed(SavedChannel channel) => new()
    {
        Text = $"The {NameOf(channel)} may lack messages: its live copy or its restore is not finished. "
            + $"Keep a live copy with \"bayou mirror finish --force --channel {channel.Name}\". If it is a restore that has broken off, delete it.",
        IsFault = true,
    };

    public static Remark CarriedOver(SavedChannel channel, string reason) => new()
    {
        Text = FormattableString.Invariant(
            $"The {NameOf(channel)} is as it was at {DateTimeOffset.FromUnixTimeMilliseconds(channel.TakenAt).UtcDateTime:u}: {reason}."),
        IsFault = true,
    };

    /// <summary>Found by reading a backup. Earlier versions made such backups, so it is no reason to refuse a restore.</summary>
    public static BackupRemark Lacking(string channel, ulong count) =>
        new($"The {new ChannelName(channel).Described} lacks {count} of its messages, which were removed or overwritten while it was saved.", IsFault: true);

    public static BackupRemark Unreadable(string channel, ulong count) =>
        new($"The {new ChannelName(channel).Described} has {count} messages that no key of the backup decrypts.", IsFault: true);

    public static BackupRemark[] Of(Generation backup) => [.. backup.Remarks.Select(static remark => new BackupRemark(remark.Text, remark.IsFault))];

    private static string NameOf(SavedChannel channel) => new ChannelName(channel.Name).Described;
}

/// <summary>A sentence about what a backup lacks.</summary>
/// <param name="Text">The sentence.</param>
/// <param name="IsFault">Whether the command that makes the backup ends with an error for it. Any other names a server of an older version.</param>
public sealed record BackupRemark(string Text, bool IsFault);
