using Bayou.Gateway.Accounts;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.SystemServices.Claims;
using Bayou.Gateway.SystemServices.Monitoring;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway;

/// <summary>Applies new options while clients stay connected. The addresses of the listeners do not change.</summary>
public sealed partial class GatewayReload : IAccountReload
{
    private readonly Lock _gate = new();
    private readonly ReloadableSettings _current;
    private readonly ConnectionRegistry _registry;
    private readonly AccountTable _accounts;
    private readonly SystemService _system;
    private readonly ClientUrls _urls;
    private readonly RouteMesh? _mesh;
    private readonly LeafServer? _leaves;
    private readonly SuperClusterMesh? _clusters;
    private readonly TimeProvider _time;
    private readonly ILogger<GatewayReload> _logger;

    internal GatewayReload(
        ReloadableSettings current,
        ConnectionRegistry registry,
        AccountTable accounts,
        SystemService system,
        ClientUrls urls,
        RouteMesh? mesh,
        TimeProvider time,
        ILogger<GatewayReload> logger, LeafServer? leaves = null, SuperClusterMesh? clusters = null)
    {
        (_leaves, _clusters) = (leaves, clusters);
        _current = current;
        _registry = registry;
        _accounts = accounts;
        _system = system;
        _urls = urls;
        _mesh = mesh;
        _time = time;
        _logger = logger;
    }

    /// <summary>Builds the new settings without applying them; every step that can fail happens here.</summary>
    /// <inheritdoc cref="GatewaySettings.Of" path="/exception"/>
    public GatewaySettings Prepare(GatewayOptions options) => _current.Prepare(options);

    /// <summary>Applies the settings, also to connected clients. Clients whose user no longer exists are disconnected.</summary>
    public void Apply(GatewaySettings settings)
    {
        lock (_gate)
        {
            // Account JWTs may have been updated since these settings were prepared.
            var isBehind = settings.Accounts is not null && settings.Version <= _current.Now.Version;
            Follow((isBehind ? Prepare(settings.Options) : settings) with { LoadTime = _time.GetUtcNow() });
            Report(_current.Now.Accounts?.Problems ?? []);
            StorePreloads();
        }
    }

    void IAccountReload.Apply(Func<OperatorAccounts, OperatorAccounts> change)
    {
        lock (_gate)
        {
            var settings = _current.Now;
            var (before, accounts) = (settings.Accounts!, change(settings.Accounts!));
            if (accounts != before)
            {
                Follow(settings.With(accounts), isOfAccounts: true);
                Report(accounts.Problems.Except(before.Problems));
            }
        }
    }

    void IAccountReload.Report(IEnumerable<string> problems) => Report(problems);

    void IAccountReload.StorePreloads() => StorePreloads();

    private void StorePreloads()
    {
        lock (_gate)
        {
            if (_current.Now.Accounts?.Unstored.ToList() is [_, ..] accounts && _current.Now.Directory!.Write(accounts) is { } problem)
            {
                Report([$"the accounts of resolver_preload are not copied into the directory: {problem}"]);
            }
        }
    }

    private void Report(IEnumerable<string> problems)
    {
        foreach (var problem in problems)
        {
            LogLeftOut(_logger, problem);
        }
    }

    /// <param name="settings">The settings.</param>
    /// <param name="isOfAccounts">Whether only the operator's accounts have changed.</param>
    private void Follow(GatewaySettings settings, bool isOfAccounts = false)
    {
        var advertised = _current.Options.ClientAdvertise;
        _leaves?.LeaveAllBut(settings.Options.Leaves.Remotes);
        _current.Replace(settings);
        if (settings.Options.ClientAdvertise != advertised)
        {
            _urls.RefreshOwn();
            _mesh?.Announce();
        }

        if (!isOfAccounts)
        {
            _mesh?.Follow(settings.Options.Cluster!);
            _clusters?.Follow();
        }

        var others = isOfAccounts && settings.Accounts is { Changes: { } changes } accounts
            ? _accounts.Apply(changes, accounts.FindOptions)
            : _accounts.Apply(settings.Options, settings.Accounts?.Options);
        _system.Follow();
        _leaves?.Follow();
        foreach (var client in _registry.Open.Where(client => others.Contains(client.Account)))
        {
            client.Subscriptions.RefreshImports();
        }

        CloseExcess(_registry.Open, settings.Options.MaxClients, ProtocolError.MaxConnectionsExceeded);
        foreach (var account in _accounts.All.Where(static account => account.ClientCount > account.Limits.MaxConnections))
        {
            var members = _registry.Open.Where(client => client.Account == account);
            CloseExcess(members, account.Limits.MaxConnections!.Value, ProtocolError.MaxAccountConnectionsExceeded);
        }

        foreach (var client in _registry.Open)
        {
            Tell(client);
        }
    }

    /// <summary>
    /// Applies the settings to one client. On failure the client is closed, so it keeps no old permissions, and the others are still updated.
    /// </summary>
    private void Tell(ClientConnection client)
    {
        try
        {
            client.Session?.TakeSettings();
        }
        catch (Exception failure)
        {
            LogNotTold(_logger, failure, client);
            client.Fail(ProtocolError.AuthorizationViolation);
        }
    }

    /// <summary>Closes the newest clients first.</summary>
    private void CloseExcess(IEnumerable<ClientConnection> clients, int maxCount, ProtocolError reason)
    {
        ClientConnection[] open = [.. clients.Where(static client => !client.IsClosed).OrderBy(static client => client.Id.Value)];
        if (open.Length <= maxCount)
        {
            return;
        }

        foreach (var client in open.AsSpan(maxCount))
        {
            client.Fail(reason);
        }

        LogExcessClosed(_logger, open.Length - maxCount);
    }

    [LoggerMessage(1306, LogLevel.Warning, "Operator mode: {Problem}")]
    private static partial void LogLeftOut(ILogger logger, string problem);

    [LoggerMessage(1305, LogLevel.Error, "{Connection} - Sending the reloaded configuration to the client failed")]
    private static partial void LogNotTold(ILogger logger, Exception failure, ClientConnection connection);

    [LoggerMessage(1304, LogLevel.Information, "Closed {Count} connections to fall within max_connections")]
    private static partial void LogExcessClosed(ILogger logger, int count);
}
