using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>
/// The server's service in the system account: answers requests for the monitoring pages, and announces clients that connect and disconnect, as nats-server
/// does. It is silent while that account has no users, because no client could subscribe. Clients of every account can ask it for their own user
/// info, and for the connections and statistics of their account.
/// </summary>
internal sealed class SystemService : IHostedService, IInternalSubscriber, IDisposable
{
    private const string ServerRequests = "$SYS.REQ.SERVER.";
    private const string AccountRequests = "$SYS.REQ.ACCOUNT.";
    private const string UserRequest = "$SYS.REQ.USER.INFO";
    private const string AllServers = "PING";

    private static readonly TimeSpan StatisticsInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ConnectionsInterval = TimeSpan.FromSeconds(30);

    private readonly IServiceProvider _services;
    private readonly AccountTable _accounts;
    private readonly ConnectionRegistry _registry;
    private readonly CurrentSettings _settings;
    private readonly ServerIdentity _identity;
    private readonly TimeProvider _time;
    private readonly InternalPublishers _replies;
    private bool _describesClients;
    private ITimer? _timer;
    private ITimer? _connectionsTimer;
    private long _count;

    public SystemService(
        IServiceProvider services, AccountTable accounts, ConnectionRegistry registry, CurrentSettings settings, ServerIdentity identity, TimeProvider time)
    {
        _services = services;
        _accounts = accounts;
        _registry = registry;
        _settings = settings;
        _identity = identity;
        _time = time;
        _replies = new InternalPublishers(accounts.System.Router);
    }

    private static MonitoringJson Json => MonitoringJson.Default;

    private string StatisticsSubject => $"$SYS.SERVER.{_identity.Id}.STATSZ";

    public Task StartAsync(CancellationToken cancellationToken)
    {
        if (!_accounts.Global.Router.HasUplink && _accounts.Global != _accounts.System)
        {
            OwnAccount.Subscribe(this, _accounts.Global);
        }

        Follow();
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken)
    {
        Dispose();
        return Task.CompletedTask;
    }

    public void Dispose()
    {
        _timer?.Dispose();
        _connectionsTimer?.Dispose();
    }

    /// <summary>Subscribes to the requests that the current settings call for, unless already subscribed. One thread at a time.</summary>
    public void Follow()
    {
        var options = _settings.Options;
        if (options.IsLoginRequired && !_describesClients)
        {
            _describesClients = true;
            _accounts.Arrivals.Greet(account =>
            {
                InternalSubscription[] subscriptions =
                [
                    account.Router.Subscribe(Encoding.UTF8.GetBytes(UserRequest), this, scope: InterestScope.Unannounced),
                    .. account == _accounts.System || account == _accounts.Global ? [] : OwnAccount.Subscribe(this, account),
                ];
                return () => Array.ForEach(subscriptions, account.Router.Unsubscribe);
            });
        }

        if (_timer is not null || !(options.Operator.IsUsed || options.Users.Any(user => user.Account == options.SystemAccount)))
        {
            return;
        }

        string[] subjects = [ServerRequests + AllServers, $"{ServerRequests}{AllServers}.*", $"{ServerRequests}{_identity.Id}.*", AccountRequests + "*.*"];
        foreach (var subject in subjects)
        {
            _accounts.System.Router.Subscribe(Encoding.UTF8.GetBytes(subject), this, scope: InterestScope.Cluster);
        }

        _registry.LoggedIn += client => OnLoggedIn(client.Describe());
        _registry.Closed += client => OnClosed(client, client.Describe());
        _registry.LoggedIn += client => PublishConnections(client.Account);
        _registry.Closed += client => PublishConnections(client.Account);
        if (_services.GetService<LeafRegistry>() is { } leaves)
        {
            leaves.Opened += leaf => OnLoggedIn(leaf.Describe());
            leaves.Closed += leaf => OnClosed(leaf, leaf.Describe());
        }

        // The statistics name the clusters in reach, so they are the event for a connection that has come or gone.
        _services.GetService<SuperClusterMesh>()?.Changed += () => _ = Task.Run(PublishStatisticsAsync);
        _timer = _time.CreateTimer(_ => _ = PublishStatisticsAsync(), null, StatisticsInterval, StatisticsInterval);
        _connectionsTimer = _time.CreateTimer(_ => PublishConnections(), null, ConnectionsInterval, ConnectionsInterval);
    }

    /// <summary>Answers on the thread pool: building a page is too slow for the thread that reads from the client.</summary>
    public void OnMessage(in PublishedMessage message)
    {
        var (subject, replyTo, body) = (Encoding.UTF8.GetString(message.Subject), message.ReplyTo.ToArray(), message.Payload.ToArray());
        if (replyTo.Length == 0 || !message.MayBeRequest)
        {
            return;
        }

        if (subject != UserRequest)
        {
            _ = Task.Run(() => AnswerAsync(body, _replies, replyTo, wishes => AnswerAsync(subject, wishes)));
        }
        else if (message.Publisher is ClientConnection client)
        {
            var (server, user) = (Describe(), Describe(client));
            _ = Task.Run(() => new InternalPublishers(client.Account.Router).Send(
                replyTo, replyTo: [], ReportJson.Write(new SystemAnswer(server, DataOf(user, Json.UserDescription)), Json.SystemAnswer)));
        }
    }

    public void OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: each request is answered by its own task.
    }

    /// <summary>Answers with the requested page, if this server passes the request's filters.</summary>
    private async Task AnswerAsync(byte[] body, InternalPublishers replies, byte[] replyTo, Func<SystemQuery, Task<byte[]?>> find)
    {
        byte[]? answer;
        try
        {
            var wishes = SystemQuery.Parse(body);
            answer = wishes.Concerns(Describe()) ? await find(wishes) : null;
        }
        catch (Exception failure)
        {
            // Whatever failed, the client must not wait in vain.
            var code = failure is JsonException ? StatusCodes.Status400BadRequest : StatusCodes.Status500InternalServerError;
            answer = Answer(error: new SystemError(code, failure.Message));
        }

        if (answer is not null)
        {
            replies.Send(replyTo, replyTo: [], answer);
        }
    }

    /// <summary>Builds the answer to a system request; null if this server is not the one to answer.</summary>
    private async Task<byte[]?> AnswerAsync(string subject, SystemQuery wishes)
    {
        var tokens = subject.Split('.');
        var page = tokens.ElementAtOrDefault(4) ?? "STATSZ";
        if (subject.StartsWith(AccountRequests, StringComparison.Ordinal))
        {
            return await AnswerAsync(tokens[3], page, wishes);
        }

        if (page == "STATSZ")
        {
            return ReportJson.Write(await MeasureAsync(), Json.SystemStatistics);
        }

        if (page == "IDZ")
        {
            return ReportJson.Write(new ServerIdReport(_identity.Name, Get<AdvertisedAddresses>().Client.Host, _identity.Id), Json.ServerIdReport);
        }

        if (page is "RELOAD" or "KICK" or "LDM")
        {
            // These commands must address one server, not all of them.
            return tokens[3] == AllServers ? null
                : Execute(page, wishes.Query) is { } problem ? throw new MonitoringQueryException(problem)
                : Answer();
        }

        wishes = page switch
        {
            "JSZ" => wishes.Rename("consumer", "consumers"),
            "GATEWAYZ" => wishes.Rename("name", "gw_name").Rename("accounts", "accs").Rename("account_name", "acc_name"),
            "HEALTHZ" => wishes.Rename("acc", "account"),
            _ => wishes,
        };
        return await BuildAsync(page, wishes.Query) is { } data ? Answer(data) : null;
    }

    /// <summary>Builds the answer to a request about one account, or about all accounts.</summary>
    private async Task<byte[]?> AnswerAsync(string account, string page, SystemQuery wishes)
    {
        var isOne = account != AllServers;
        wishes = isOne ? wishes.With("acc", account) : wishes;
        var query = wishes.Query;
        if (page == "CONNS")
        {
            return isOne && Get<AccstatzPage>().Build(query).AccountStatz is [{ Conns: > 0 } one]
                ? ReportJson.Write(new AccountEvent(one, Describe(), GoFormat.Time(_time.GetUtcNow())), Json.AccountEvent)
                : null;
        }

        var data = page switch
        {
            "STATZ" => Get<AccstatzPage>().Build(query) is var report && (report.AccountStatz.Count > 0 || !isOne) ? DataOf(report, Json.AccstatzReport) : null,
            "INFO" => Get<AccountzPage>().Build(wishes.With("acc", account).Query).AccountDetail is { } detail ? DataOf(detail, Json.AccountReport) : null,
            "JSZ" => await BuildJszAsync(account, wishes.Rename("consumer", "consumers").Query),
            "SUBSZ" => await BuildAsync(page, wishes.With("subs", "1").Query),
            "CONNZ" or "LEAFZ" => await BuildAsync(page, query),
            _ => null,
        };
        return data is null ? null : Answer(data);
    }

    private byte[] Answer(JsonElement? data = null, SystemError? error = null) =>
        ReportJson.Write(new SystemAnswer(Describe(), data, error), Json.SystemAnswer);

    private static JsonElement? DataOf<T>(T page, JsonTypeInfo<T> type) => JsonElement.Parse(ReportJson.Write(page, type));

    private async Task<JsonElement> BuildJszAsync(string name, IQueryCollection query) =>
        _services.GetService<IJetStreamReports>() is not { } jetStream ? throw new MonitoringQueryException("jetstream not enabled")
        : _accounts.Own.FirstOrDefault(account => account.Name == name) is not { } account ? throw new MonitoringQueryException($"account \"{name}\" not found")
        : !account.HasJetStream ? throw new MonitoringQueryException($"account \"{name}\" not jetstream enabled")
        : JsonElement.Parse(await jetStream.BuildAsync(account, query));

    /// <summary>Reloads the configuration, kicks a client or sends it a lame duck notice. Returns null on success, else nats-server's error message.</summary>
    private string? Execute(string request, IQueryCollection query)
    {
        if (request == "RELOAD")
        {
            return _services.GetService<IConfigurationReload>() is { } source ? source.Reload() : "there is no configuration file";
        }

        var isKick = request == "KICK";
        if (isKick && Array.Find(_services.GetService<LeafRegistry>()?.Open ?? [], leaf => leaf.Id.ToString() == query["cid"]) is { } kicked)
        {
            kicked.CloseAfterFlush(ClosedReason.Kicked);
            return null;
        }

        if (!ulong.TryParse(query["cid"], NumberStyles.None, CultureInfo.InvariantCulture, out var id)
            || !_registry.TryFind(id, out var client) || client!.IsClosed)
        {
            return isKick ? "no such client or leafnode id" : "no such client id";
        }

        if (isKick)
        {
            client.CloseAfterFlush(ClosedReason.Kicked);
            return null;
        }

        return Get<ServerDescription>().SendAway(client)
            ? null
            : "client does not support Lame Duck Mode or is not ready to receive the notification";
    }

    private async Task<JsonElement?> BuildAsync(string page, IQueryCollection query) => page switch
    {
        "VARZ" => DataOf(await Get<VarzPage>().BuildAsync(), Json.VarzReport),
        "CONNZ" when query.ContainsKey("filter_subject") && !query.ContainsKey("acc") =>
            throw new MonitoringQueryException("filter by subject only valid with account filtering"),
        "CONNZ" => DataOf(Get<ConnzPage>().Build(query), Json.ConnzReport),
        "SUBSZ" => DataOf(Get<SubszPage>().Build(query), Json.SubszReport),
        "ROUTEZ" => DataOf(Get<RoutezPage>().Build(query), Json.RoutezReport),
        "ACCOUNTZ" => DataOf(Get<AccountzPage>().Build(query), Json.AccountzReport),
        "ACCSTATZ" => DataOf(Get<AccstatzPage>().Build(query), Json.AccstatzReport),
        "LEAFZ" => DataOf(Get<LeafzPage>().Build(query), Json.LeafzReport),
        "GATEWAYZ" => DataOf(Get<GatewayzPage>().Build(query), Json.GatewayzReport),
        "JSZ" when _services.GetService<IJetStreamReports>() is { } jetStream => await jetStream.BuildAsync(query) is { } json ? JsonElement.Parse(json) : null,
        "JSZ" => query.GetBool("leader-only") ? null : DataOf(Get<AbsentFeatures>().BuildJsz(query), Json.JszReport),
        "HEALTHZ" => DataOf(await Get<HealthPage>().BuildAsync(query), Json.HealthReport),
        "PROFILEZ" => DataOf(new ProfileReport("Bayou has no profiles of Go; use dotnet-trace or dotnet-dump"), Json.ProfileReport),
        "RAFTZ" => throw new MonitoringQueryException("Bayou shows its Raft groups with `bayou cluster groups`"),
        _ => throw new MonitoringQueryException($"{page} is not supported by Bayou"),
    };

    private T Get<T>()
        where T : notnull => _services.GetRequiredService<T>();

    private void OnLoggedIn(ClientDetails client)
    {
        if (client.Account != AccountNames.Global)
        {
            Publish($"$SYS.ACCOUNT.{client.Account}.CONNECT", Json.ClientEvent, () => new ClientEvent
            {
                Type = "io.nats.server.advisory.v1.client_connect",
                Timestamp = GoFormat.Time(_time.GetUtcNow()),
                Server = Describe(),
                Client = RequestInfo.Of(client, _accounts) with { Server = null, Cluster = null },
            });
        }
    }

    private void OnClosed(Connection connection, ClientDetails client)
    {
        var reason = connection.ClosedReason ?? ClosedReason.ClientClosed;
        var isRefused = reason == ClosedReason.AuthenticationFailure;
        if (!isRefused && client.Account == AccountNames.Global)
        {
            return;
        }

        // The event counts from the client's point of view, as in nats-server: what the server received is what the client sent, and vice versa.
        var totals = ConnectionTotals.Of(connection);
        var subject = isRefused ? $"$SYS.SERVER.{_identity.Id}.CLIENT.AUTH.ERR" : $"$SYS.ACCOUNT.{client.Account}.DISCONNECT";
        Publish(subject, Json.ClientEvent, () => new ClientEvent
        {
            Type = "io.nats.server.advisory.v1.client_disconnect",
            Timestamp = GoFormat.Time(_time.GetUtcNow()),
            Server = Describe(),
            Client = RequestInfo.Of(client, _accounts) with { Server = null, Cluster = null, Stop = GoFormat.Time(_time.GetUtcNow()) },
            Sent = DataStats.Received(totals),
            Received = DataStats.Sent(totals),
            Reason = ClosedReasons.Text(reason),
        });
    }

    private void PublishConnections()
    {
        foreach (var account in _accounts.Own.Where(static account => account.ClientCount + account.LeafCount > 0))
        {
            PublishConnections(account);
        }
    }

    /// <summary>Not on the older subject of this event: a nats-server of the cluster would count these clients against its own limits.</summary>
    private void PublishConnections(Account account)
    {
        if (account != _accounts.Global)
        {
            Publish(
                $"$SYS.ACCOUNT.{account.Name}.SERVER.CONNS",
                Json.AccountEvent,
                () => new AccountEvent(Get<AccstatzPage>().Measure(account), Describe(), GoFormat.Time(_time.GetUtcNow())));
        }
    }

    /// <summary>Publishes an event if its subject has a subscriber; otherwise the event is not even built.</summary>
    private void Publish<T>(string subject, JsonTypeInfo<T> type, Func<T> describe)
    {
        if (_replies.Reaches(subject))
        {
            _replies.Send(Encoding.UTF8.GetBytes(subject), replyTo: [], ReportJson.Write(describe(), type));
        }
    }

    /// <summary>This server, as the head of an answer.</summary>
    public SystemServer Describe() => new()
    {
        Name = _identity.Name,
        Host = Get<AdvertisedAddresses>().Client.Host,
        Id = _identity.Id,
        Cluster = _services.GetService<RouteMesh>()?.ClusterName ?? _accounts.ClusterName,
        Domain = _settings.Options.JetStream is { IsEnabled: true, Domain: { } domain } ? domain : null,
        Tags = _settings.Options.Tags is [_, ..] tags ? tags : null,
        FeatureFlags = new(_settings.Options.JetStream.HasLongAckSubjects is true),
        Seq = Interlocked.Increment(ref _count),
        Jetstream = _settings.Options.JetStream.IsEnabled,
        Time = GoFormat.Time(_time.GetUtcNow()),
    };

    private async Task<SystemStatistics> MeasureAsync() => new(Describe(), await Get<VarzPage>().MeasureAsync());

    private async Task PublishStatisticsAsync()
    {
        if (_replies.Reaches(StatisticsSubject))
        {
            var statistics = await MeasureAsync();
            Publish(StatisticsSubject, Json.SystemStatistics, () => statistics);
        }
    }

    private static UserDescription Describe(ClientConnection client) =>
        new(client.Options.Login ?? "", client.Account.Name, client.Permissions is { Granted: var permissions }
            ? new UserPermissionsReport(
                Describe(permissions.Publish),
                Describe(permissions.Subscribe),
                permissions.Responses is { } responses ? new ResponsesReport(responses.MaxMessages, GoFormat.Nanoseconds(responses.Expires)) : null)
            : null);

    private static SubjectsReport Describe(SubjectPermissions subjects) =>
        new(subjects.Allow.Count > 0 ? subjects.Allow : null, subjects.Deny.Count > 0 ? subjects.Deny : null);

    /// <summary>Answers the clients of an account about that account alone, whichever server they are connected to.</summary>
    private sealed class OwnAccount(SystemService service, Account account) : IInternalSubscriber
    {
        private static readonly string[] Subjects =
            [$"{AccountRequests}{AllServers}.CONNZ", $"{AccountRequests}{AllServers}.STATZ", $"{ServerRequests}{AllServers}.CONNZ"];

        public static InternalSubscription[] Subscribe(SystemService service, Account account) => Array.ConvertAll(Subjects, subject =>
            account.Router.Subscribe(Encoding.UTF8.GetBytes(subject), new OwnAccount(service, account), scope: InterestScope.Cluster));

        public void OnMessage(in PublishedMessage message)
        {
            // An account that imports the subject from the system account gets its answers from there.
            if (!message.ReplyTo.IsEmpty && message.MayBeRequest && !account.HasImported(message.Subject))
            {
                var page = Encoding.UTF8.GetString(message.Subject).Split('.')[^1];
                var (replyTo, body) = (message.ReplyTo.ToArray(), message.Payload.ToArray());
                _ = Task.Run(() => service.AnswerAsync(
                    body, new InternalPublishers(account.Router), replyTo, wishes => service.AnswerAsync(AllServers, page, wishes.With("acc", account.Name))));
            }
        }

        public void OnReadCompleted(IPublisher publisher)
        {
            // Nothing to flush: each request is answered by its own task.
        }
    }
}
