using System.Text;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using System.Threading.Channels;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Records;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.SystemServices.Claims;

/// <summary>
/// Accepts updated account JWTs and lists the known accounts for the operator's tools (<c>nsc push</c>, <c>nsc pull</c>), which ask over the system account.
/// With a directory, the servers of a cluster send each other the updates that they have missed.
/// </summary>
internal sealed partial class ClaimsService : BackgroundService, IInternalSubscriber, IAccountSource
{
    private const int MaxWaiting = 1024;

    /// <summary>How often a cache asks for its accounts after a new route. An answer may come from a server that is behind too, or not at all.</summary>
    private const int FetchRounds = 3;

    private const string Requests = "$SYS.REQ.CLAIMS.";
    private const string Lookups = "$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP";

    /// <summary>Where servers of Bayou tell each other the JWT of a deletion that a full resolver has carried out.</summary>
    private const string Deletions = Requests + "DELETED";

    /// <summary>Subject of the request that the timer queues for periodic upkeep.</summary>
    private const string Tick = "";

    private static readonly string[] Updates = ["$SYS.REQ.ACCOUNT.*.CLAIMS.UPDATE", "$SYS.ACCOUNT.*.CLAIMS.UPDATE"];

    /// <summary>How often to check for expired imports and missing accounts.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>A deletion is told at most once in this time, since thousands of accounts of another server can be in the same one.</summary>
    private static readonly TimeSpan TellingPause = TimeSpan.FromSeconds(1);

    private readonly AccountStore _store;
    private readonly AccountTable _table;
    private readonly IAccountReload _reload;
    private readonly SystemService _system;
    private readonly SubjectRouter _router;
    private readonly InternalPublishers _replies;
    private readonly TimeProvider _time;
    private readonly Channel<Request> _requests = Channel.CreateBounded<Request>(MaxWaiting);
    private readonly HttpAccounts? _http;

    /// <summary>Fetches accounts over HTTP or from the cluster; null if there is no such source.</summary>
    private readonly AccountFetcher? _fetcher;

    /// <summary>Finds the accounts to evict; null if all accounts are kept.</summary>
    private readonly AccountCache? _cache;

    /// <summary>Null unless accounts are fetched on demand. A full resolver is sent all of them anyway.</summary>
    private readonly MissingAccounts? _missing;

    /// <summary>The subject to which other servers send their accounts.</summary>
    private readonly string _inbox = $"_INBOX.{ServerIdentity.NewName()}";

    /// <summary>The deletions that this server has told since its last upkeep, by their JWTs, and when.</summary>
    private readonly Dictionary<string, long> _told = new(StringComparer.Ordinal);

    /// <summary>When this server last compared its accounts with those of other servers.</summary>
    private long _compared;

    private int _fetchesLeft;

    /// <summary>Whether other servers may have accounts that this server has not heard of.</summary>
    private volatile bool _isBehind;

    /// <summary>Whether accounts from other servers were dropped because the queue was full.</summary>
    private volatile bool _hasMissed;

    /// <exception cref="InvalidDataException">A certificate for the HTTP account server cannot be read.</exception>
    public ClaimsService(
        AccountStore store, AccountTable accounts, IAccountReload reload, SystemService system, TimeProvider time, ILogger<ClaimsService> logger,
        INetwork network, RouteMesh? mesh = null, SuperClusterMesh? clusters = null)
    {
        (_store, _table, _reload, _system, _time) = (store, accounts, reload, system, time);
        _router = accounts.System.Router;
        _replies = new InternalPublishers(_router);
        _compared = time.GetTimestamp();
        if (store.Accounts.Url is not null)
        {
            _http = new HttpAccounts(store, network);
            _fetcher = new AccountFetcher(_http, store, time, logger);
        }
        else if (store.Options.Directory is not null && (mesh is not null || clusters is not null))
        {
            _fetcher = new AccountFetcher(new ClusterAccounts(mesh, clusters, _router, store, time), store, time, logger);
            mesh?.Grown += () => _isBehind = true;
            clusters?.Changed += () => _isBehind = true;
        }

        _cache = store.Options.IsCache ? new AccountCache(accounts, time) : null;
        _missing = _fetcher is not null && (_http is not null || _cache is not null) ? new MissingAccounts(store, accounts, _fetcher, time) : null;
        accounts.Source = this;
    }

    private OperatorAccounts Accounts => _store.Accounts;

    private OperatorOptions Options => _store.Options;

    private bool IsTimeToCompare => _time.GetElapsedTime(_compared) >= Options.SyncInterval;

    public override void Dispose()
    {
        _fetcher?.Dispose();
        _http?.Dispose();
        base.Dispose();
    }

    /// <summary>Fetches an account. If it is known but depends on a JWT with an invalid signature, the accounts are rebuilt without that JWT instead.</summary>
    public bool TryFetch(string account, out Task search)
    {
        search = Task.CompletedTask;
        if (Accounts.Find(account) is { } known && !Accounts.HaveValidSignatures(known))
        {
            search = Task.Run(_store.Refresh);
            return true;
        }

        return _fetcher is not null && _fetcher.TryFetch(account, out search);
    }

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        _reload.Report(Accounts.Problems);
        if (_http is not null)
        {
            // No client would cause a fetch of a preloaded account, which may lack revocations. There may be too many to wait for a server that is down.
            var system = FetchAsync(_store.Settings.SystemAccount);
            var preloaded = Task.WhenAll(Accounts.All.Select(account => FetchAsync(account.Name)));
            await preloaded.WaitAsync(TimerRange.Fit(Options.LookupTimeout), _time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await system;
        }

        string[] ofDirectories = [Requests + "UPDATE", Requests + "LIST", Requests + "DELETE", Deletions];
        string[] ofFullOnes = [Lookups, Requests + "PACK", _inbox];
        foreach (var subject in Options.Directory is null ? Updates : [.. Updates, .. ofDirectories, .. Options.IsCache ? [] : ofFullOnes])
        {
            _router.Subscribe(Encoding.UTF8.GetBytes(subject), this, scope: InterestScope.Cluster);
        }

        await base.StartAsync(cancellationToken);
    }

    /// <summary>
    /// Queues requests in order, since the last update of an account wins. Ignores this server's own requests, and accounts from other servers that are already
    /// known here.
    /// </summary>
    public void OnMessage(in PublishedMessage message)
    {
        var request = new Request(Encoding.UTF8.GetString(message.Subject), message.ReplyTo.ToArray(), message.Payload.ToArray());
        var isMerge = request.Subject == _inbox;
        if (message.Publisher is null || (isMerge && !ReadLines(request.Text).Any(line => Accounts.Find(line.Name)?.Text != line.Jwt)))
        {
            return;
        }

        _hasMissed |= !_requests.Writer.TryWrite(request) && isMerge;
    }

    public void OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: OnMessage has already queued each request.
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await using var timer = _time.CreateTimer(_ => _requests.Writer.TryWrite(new Request(Tick, [], [])), null, Interval, Interval);
        _missing?.Fetch(stoppingToken);
        while (await _requests.Reader.WaitToReadAsync(stoppingToken))
        {
            // Other servers send thousands of accounts at once, so they are stored in batches.
            var merged = new List<SignedAccount>();
            while (_requests.Reader.TryRead(out var request))
            {
                if (request.Subject == _inbox)
                {
                    merged.AddRange(ReadOthers(request.Text));
                    continue;
                }

                Take(merged);
                Serve(request, stoppingToken);
            }

            Take(merged);
            if (_hasMissed)
            {
                Compare();
            }
        }
    }

    /// <summary>Parses accounts as servers send them to each other, one per line: the name, a vertical bar and the JWT.</summary>
    private static IEnumerable<(string Name, string Jwt)> ReadLines(string lines) => lines.Split('\n', StringSplitOptions.RemoveEmptyEntries)
        .Select(static line => line.Split('|')).Where(static parts => parts.Length == 2).Select(static parts => (parts[0], parts[1]));

    private Task FetchAsync(string account) => _fetcher!.TryFetch(account, out var search) ? search : Task.CompletedTask;

    private void Serve(Request request, CancellationToken stopping)
    {
        if (request.Subject == Tick)
        {
            LookAround();
            _missing?.Fetch(stopping);
            return;
        }

        var tokens = request.Subject.Split('.');
        switch (tokens[^1])
        {
            case "UPDATE":
                Update(request, tokens.Length switch { 6 => tokens[3], 5 => tokens[2], _ => null });
                break;
            case "DELETE":
                Delete(request);
                break;
            case "DELETED":
                CatchUp(request.Text);
                break;
            case "LOOKUP":
                Tell(Accounts.FindDeletion(tokens[3]));
                _replies.Send(request.ReplyTo, [], Encoding.UTF8.GetBytes(Accounts.Find(tokens[3])?.Text ?? ""));
                break;
            case "LIST":
                Answer(request, new Names(_system.Describe(), Accounts.All.Select(static account => account.Name)), AnswerJson.Default.Names);
                break;
            default:
                Pack(request);
                break;
        }
    }

    /// <summary>Periodic upkeep: drops expired imports, evicts unused accounts, and compares accounts with other servers.</summary>
    private void LookAround()
    {
        _told.Clear();
        if (Accounts.NextEnd <= _time.GetUtcNow().ToUnixTimeSeconds())
        {
            _store.Refresh();
        }

        if (_cache is not null)
        {
            if (_cache.FindUnused(Accounts, _store.Settings) is { Count: > 0 } unused)
            {
                _store.Evict(unused);
            }

            RefreshCache();
        }
        else if (Options.Directory is not null && (_isBehind || IsTimeToCompare))
        {
            Compare();
        }
    }

    /// <summary>
    /// Asks for all accounts again, since one in use is never evicted. A cache may have missed a revocation while it was away, and it is told of none that the
    /// other servers take from their preloads.
    /// </summary>
    private void RefreshCache()
    {
        _store.Recent.Age();
        (_fetchesLeft, _isBehind) = (_isBehind ? FetchRounds : Math.Max(0, _fetchesLeft - 1), false);
        if (_fetchesLeft > 0 || IsTimeToCompare)
        {
            _compared = _time.GetTimestamp();
            foreach (var account in Accounts.All)
            {
                _fetcher?.TryFetch(account.Name, out _, isRepeated: _fetchesLeft == 0);
            }
        }
    }

    /// <summary>Sends this server's hash, so that servers whose accounts differ reply with theirs.</summary>
    private void Compare()
    {
        (_isBehind, _hasMissed, _compared) = (false, false, _time.GetTimestamp());
        _replies.Send(Encoding.UTF8.GetBytes(Requests + "PACK"), Encoding.UTF8.GetBytes(_inbox), Hash());
    }

    /// <summary>
    /// Stores an updated account, which must be the one that the subject names, if any. A cache takes only accounts that it already holds, and those with
    /// streams. A resolver in memory takes only those that are preloaded, since a reload would drop any other.
    /// </summary>
    private void Update(Request request, string? name)
    {
        var problem = Accounts.Read(request.Text, out var account)
            ?? (name is not null && name != account!.Name ? "subject does not match jwt content" : null)
            ?? account!.Mistake ?? (account.WrongMappings is [var wrong, ..] ? wrong : null);
        var message = "jwt updated";
        if (problem is null && Options.IsCache && Accounts.Find(account!.Name) is null && _table.Find(account.Name) is not { Router.HasStreams: true })
        {
            message = "jwt update cache skipped";
            _store.Recent.Note(account);
        }
        else if (problem is null && !Accounts.MayGrow && !Accounts.IsPreloaded(account!.Name))
        {
            message = "jwt update skipped";
        }
        else
        {
            problem ??= _store.Push(account!);

            // A server that has missed the deletion has taken this push.
            Tell(problem == ClaimOrder.Deleted ? Accounts.FindDeletion(account!.Name) : null);

            // An exporter whose clients are at other servers would never be fetched here. A full resolver is sent all accounts anyway.
            var isOnDemand = Options.IsCache || Options.Directory is null;
            foreach (var import in problem is null && isOnDemand ? account!.Claims.Imports.Where(import => Accounts.Find(import.Account) is null) : [])
            {
                _fetcher?.TryFetch(import.Account, out _);
            }
        }

        Answer(request, name ?? account?.Name ?? "n/a", message, problem is null ? null : $"jwt update resulted in error - {problem}");
    }

    /// <summary>The valid accounts of another server that differ from those here.</summary>
    private IEnumerable<SignedAccount> ReadOthers(string lines)
    {
        foreach (var (name, jwt) in ReadLines(lines))
        {
            if (Accounts.Find(name)?.Text != jwt && Accounts.Read(jwt, out var account) is null && account!.Name == name)
            {
                yield return account;
            }
        }
    }

    private void Take(List<SignedAccount> merged)
    {
        if (merged.Count > 0 && _store.Merge(merged, areFetched: false) is { } problem)
        {
            _reload.Report([$"accounts of another server are left out: {problem}"]);
        }

        merged.ForEach(account => Tell(Accounts.FindDeletion(account.Name)));
        merged.Clear();
    }

    private void Delete(Request request)
    {
        if ((ReadDeletion(request.Text, out var deletion) ?? CarryOut(deletion!)) is { } problem)
        {
            Answer(request, null, "", $"delete accounts request by {deletion?.Jwt.Subject} failed - {problem}");
            return;
        }

        var failed = deletion!.Names.Count(name => Accounts.Find(name) is not null);
        var message = $"deleted {deletion.Names.Count - failed} accounts";
        Answer(request, null, message, failed == 0 ? null : $"{message}, failed for {failed} - {ClaimOrder.Reissued}");
    }

    /// <summary>A cache keeps a deletion only when a full resolver tells of it, since that may refuse it.</summary>
    private string? CarryOut(AccountDeletion deletion)
    {
        if (Options.IsCache)
        {
            _store.Recent.Note(deletion);
        }

        var problem = _store.Delete(deletion, isKept: !Options.IsCache);
        Tell(Options.IsCache ? null : deletion);
        return problem;
    }

    /// <summary>Reads a deletion, and says why this server does not carry it out; null if it does.</summary>
    private string? ReadDeletion(string text, out AccountDeletion? deletion)
    {
        var problem = AccountDeletion.Read(text, out deletion);
        return !Options.AllowDelete && !Options.IsCache ? "delete must be enabled in server config"
            : deletion is null ? problem
            : deletion.Jwt.Subject != deletion.Jwt.Issuer || !Accounts.Trust(deletion.Jwt.Issuer, _time.GetUtcNow().ToUnixTimeSeconds()) ? "not trusted"
            : deletion.Names.Contains(_store.Settings.SystemAccount) ? "not allowed to delete system account"
            : null;
    }

    /// <summary>Tells the other servers of a deletion: when it is new, and when one of them has offered or asked for an account of it.</summary>
    private void Tell(AccountDeletion? deletion)
    {
        if (deletion is not null && !(_told.TryGetValue(deletion.Text, out var last) && _time.GetElapsedTime(last) < TellingPause))
        {
            _told[deletion.Text] = _time.GetTimestamp();
            _replies.Send(Encoding.UTF8.GetBytes(Deletions), [], Encoding.UTF8.GetBytes(deletion.Text));
        }
    }

    /// <summary>Takes a deletion that another server tells of.</summary>
    private void CatchUp(string text)
    {
        if (ReadDeletion(text, out var deletion) is null && Accounts.IsNews(deletion!) && _store.Delete(deletion!, isKept: true) is { } problem)
        {
            _reload.Report([$"a deletion of accounts that this server had missed has failed: {problem}"]);
        }
    }

    /// <summary>Sends all accounts if the requester's hash differs from this server's, then an empty message to mark the end.</summary>
    private void Pack(Request request)
    {
        if (!request.Body.AsSpan().SequenceEqual(Hash()))
        {
            foreach (var account in Accounts.All)
            {
                _replies.Send(request.ReplyTo, [], Encoding.UTF8.GetBytes($"{account.Name}|{account.Text}"));
            }
        }

        _replies.Send(request.ReplyTo, [], []);
    }

    /// <summary>Hash of all accounts, equal on servers that have the same accounts.</summary>
    private byte[] Hash()
    {
        var all = new byte[32];
        foreach (var account in Accounts.All)
        {
            for (var i = 0; i < all.Length; i++)
            {
                all[i] ^= account.Hash[i];
            }
        }

        return all;
    }

    private void Answer(Request request, string? account, string message, string? error)
    {
        var result = error is null
            ? new Result(_system.Describe(), Data: new Outcome(account, StatusCodes.Status200OK, Message: message))
            : new Result(_system.Describe(), Error: new Outcome(account, StatusCodes.Status500InternalServerError, Description: error));
        Answer(request, result, AnswerJson.Default.Result);
    }

    private void Answer<T>(Request request, T answer, JsonTypeInfo<T> type) => _replies.Send(request.ReplyTo, [], ReportJson.Write(answer, type));

    private sealed record Request(string Subject, byte[] ReplyTo, byte[] Body)
    {
        public string Text => Encoding.UTF8.GetString(Body);
    }

    private sealed record Names(SystemServer Server, IEnumerable<string> Data);

    private sealed record Result(SystemServer Server, Outcome? Data = null, Outcome? Error = null);

    private sealed record Outcome(string? Account, int Code, string? Message = null, string? Description = null);

    [JsonSourceGenerationOptions(
        GenerationMode = JsonSourceGenerationMode.Serialization,
        PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
    [JsonSerializable(typeof(Names))]
    [JsonSerializable(typeof(Result))]
    private sealed partial class AnswerJson : JsonSerializerContext;
}
