using Bayou.Import;
using Bayou.Import.RunningServer;

namespace Bayou.Grains.LiveMigration;

/// <summary>State of the other server, according to its monitoring.</summary>
internal sealed record SourceState
{
    /// <summary>The other server's channels that should be copied.</summary>
    public IReadOnlyList<MonitoredChannel> Channels { get; init; } = [];

    /// <summary>Clients connected to the other server, not counting those of the migration itself.</summary>
    public IReadOnlyList<string> Clients { get; init; } = [];

    /// <summary>Why the state is unknown; null if it is known.</summary>
    public string? Problem { get; init; }

    public static async Task<SourceState> ReadAsync(Interfaces.MirrorOptions? options)
    {
        if (options is { CopiesChannels: false })
        {
            return new SourceState();
        }

        if (options?.Monitoring is not { } address)
        {
            return new SourceState
            {
                Problem = options is null
                ? "This server is not configured to copy from another one"
                : "The configuration names no monitoring of the other server"
            };
        }

        using var monitor = new SourceMonitor(address);
        try
        {
            return new SourceState
            {
                Channels = [.. (await monitor.ReadChannelsAsync(CancellationToken.None)).Where(channel => options.Includes(channel.Name))],
                Clients =
                    [.. (await monitor.ListClientsAsync(CancellationToken.None))
                        .Where(static client => !client.StartsWith(LiveChannelMigration.ClientPrefix, StringComparison.Ordinal))],
            };
        }
        catch (SourceException exception)
        {
            return new SourceState { Problem = exception.Message };
        }
    }

    public MonitoredChannel? Find(string channel) => Channels.FirstOrDefault(candidate => candidate.Name == channel);
}
