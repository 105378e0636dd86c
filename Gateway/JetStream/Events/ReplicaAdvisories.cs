using Bayou.Gateway.Accounts;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream.Events;

/// <summary>Announces what happens to the replicas of this server: elections, lost quorums and a full disk.</summary>
internal sealed partial class ReplicaAdvisories : IDisposable
{
    /// <summary>How often lasting troubles are announced, as in nats-server.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly IServerReplicas _replicas;
    private readonly AccountTable _accounts;
    private readonly GatewayOptions _options;
    private readonly ServerIdentity _identity;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly ITimer _timer;
    private HashSet<string> _withoutQuorum = [];
    private bool _wasShortOfSpace;

    public ReplicaAdvisories(
        IServerReplicas replicas, AccountTable accounts, GatewayOptions options, ServerIdentity identity, TimeProvider time, ILogger logger)
    {
        (_replicas, _accounts, _options, _identity, _time, _logger) = (replicas, accounts, options, identity, time, logger);
        _timer = time.CreateTimer(_ => Look(), state: null, Interval, Interval);
        if (options.Cluster is not null)
        {
            replicas.Led += OnLed;
        }
    }

    public void Dispose()
    {
        _replicas.Led -= OnLed;
        _timer.Dispose();
    }

    private void OnLed(StreamSettings? stream)
    {
        if (stream is not { Replicas: <= 1 })
        {
            _ = Task.Run(() => TellAsync(stream, isLost: false));
        }
    }

    private bool IsShortOfSpace()
    {
        try
        {
            return _replicas.IsShortOfSpace;
        }
        catch (IOException exception)
        {
            // An exception in a timer would end the process. The store reports a broken disk at its next write.
            LogNotMeasured(exception);
            return _wasShortOfSpace;
        }
    }

    private void Look()
    {
        var isShort = IsShortOfSpace();
        if (isShort && !_wasShortOfSpace)
        {
            In(_accounts.System).TellOutOfSpace(_identity, _accounts.ClusterName);
        }

        _wasShortOfSpace = isShort;

        // A quorum that is back at the next look was only a restart.
        var lost = _replicas.FindTroubles().Where(static one => one.Trouble == ReplicaTrouble.NoQuorum).Select(static one => one.Stream).ToList();
        foreach (var stream in lost.Where(stream => _withoutQuorum.Contains(stream.Name)))
        {
            _ = TellAsync(stream, isLost: true);
        }

        _withoutQuorum = [.. lost.Select(static stream => stream.Name)];
    }

    private async Task TellAsync(StreamSettings? stream, bool isLost)
    {
        try
        {
            if (await _replicas.DescribeAsync(stream?.Channel) is not { Followers.Length: > 0 } group)
            {
                return;
            }

            if (stream is null)
            {
                In(_accounts.System).TellLeader(group, _accounts.ClusterName);
            }
            else if (ChannelKey.Parse(stream.Name) is var key && _accounts.Find(key.Account) is { } account)
            {
                var advisories = In(account);
                foreach (var consumer in (await _replicas.ListConsumersAsync(stream.Channel)).Prepend(null))
                {
                    advisories.TellLeadership(key.Name, consumer, group, isLost);
                }
            }
        }
        catch (Exception exception)
        {
            LogNotTold(exception, stream?.Name);
        }
    }

    private Advisories In(Account account) => new(new InternalPublishers(account.Router), account.Name, _options.JetStream.Domain, _time)
    {
        SystemAccount = account == _accounts.System ? null : In(_accounts.System),
    };

    [LoggerMessage(3206, LogLevel.Debug, "Advisory about the leader of {Stream} was not sent")]
    private partial void LogNotTold(Exception exception, string? stream);

    [LoggerMessage(3208, LogLevel.Debug, "Measuring the free space failed")]
    private partial void LogNotMeasured(Exception exception);
}
