using System.Globalization;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Metadata;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Log lines for operators about channels. Where NATS Streaming has a text, it is used: scripts look for it.</summary>
internal sealed partial class ChannelNotices(ILogger logger)
{
    private static readonly string[] Units = ["KB", "MB", "GB", "TB", "PB", "EB"];

    /// <summary>Logs that a channel drops messages because it is full.</summary>
    public void Full(ChannelReplica channel, ChannelStateMachine machine)
    {
        if (!StreamChannels.IsStream(channel.Name.Value) && logger.IsEnabled(LogLevel.Warning))
        {
            LogFull(
                channel.Name.Value, machine.MessageCount, channel.Limits.MaxMessages, Friendly(machine.Bytes), Friendly((ulong)channel.Limits.MaxBytes));
        }
    }

    /// <summary>Logs that a channel has ended because of inactivity.</summary>
    public void Unused(ChannelReplica channel, ChannelStateMachine machine) =>
        LogUnused(channel.Name.Value, machine.MessageCount, channel.Limits.MaxInactivity);

    /// <summary>Logs that a channel was deleted.</summary>
    public void Deleted(ChannelName channel)
    {
        if (!StreamChannels.IsStream(channel.Value))
        {
            LogDeleted(channel.Value);
        }
    }

    /// <summary>Logs that a fault has stopped a channel or a stream on this server.</summary>
    public void Stopped(ChannelName channel, Exception exception) => LogStopped(exception, channel.Described);

    /// <summary>Logs that this server's limit keeps it from fetching a stream.</summary>
    public void NoRoom(ChannelName channel, bool isInMemory, ulong bytes) =>
        LogNoRoom(channel.Described, bytes, isInMemory ? "max_memory_store" : "max_file_store");

    /// <summary>A size in the largest unit of 1024 that it fills, as NATS Streaming writes it.</summary>
    internal static string Friendly(ulong bytes)
    {
        var (size, unit) = ((double)bytes, -1);
        for (; size >= 1024; unit++)
        {
            size /= 1024;
        }

        return unit < 0
            ? string.Create(CultureInfo.InvariantCulture, $"{bytes} B")
            : string.Create(CultureInfo.InvariantCulture, $"{size:F2} {Units[unit]}");
    }

    [LoggerMessage(2206, LogLevel.Warning,
        "Reached limits for store \"{Channel}\" (msgs={Messages}/{MaxMessages} bytes={Bytes}/{MaxBytes}), dropping old messages to make room for new ones")]
    private partial void LogFull(string channel, long messages, long maxMessages, string bytes, string maxBytes);

    [LoggerMessage(2222, LogLevel.Information,
        "Deleting channel \"{Channel}\" with {Messages} messages: nobody has used it for {Period} (max_inactivity)")]
    private partial void LogUnused(string channel, long messages, TimeSpan period);

    [LoggerMessage(2260, LogLevel.Error, "A fault has stopped {Channel} on this server, until the server starts again. Its messages are kept")]
    private partial void LogStopped(Exception exception, string channel);

    [LoggerMessage(2268, LogLevel.Warning,
        "No room for {Channel} with {Bytes} bytes within {Limit}: its replica on this server stays behind. Raise the limit, or purge or move streams")]
    private partial void LogNoRoom(string channel, ulong bytes, string limit);

    [LoggerMessage(2207, LogLevel.Information, "Channel \"{Channel}\" has been deleted")]
    private partial void LogDeleted(string channel);
}
