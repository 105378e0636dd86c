using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Clients.Stan;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Channels;

/// <summary>A program with one client id, which opens a new session whenever it has none.</summary>
/// <param name="workload">Its owner.</param>
/// <param name="home">The site of its channels.</param>
/// <param name="site">The site that it connects to.</param>
/// <param name="account">The account of its channels.</param>
/// <param name="id">Its client id.</param>
internal sealed class Application(Workload workload, Site home, Site site, Account account, string id)
{
    private NatsClient? _nats;
    private StanClient? _session;

    public string Id => id;

    /// <summary>Whether a request of its own is in doubt, which may still end or replace what it has made since.</summary>
    public bool HasDoubt { get; set; }

    /// <summary>Whether another client or the operator may have ended one of its sessions.</summary>
    public bool IsDisturbed { get; set; }

    /// <summary>The way to its channels, for a symptom; null if that is the shortest.</summary>
    public string? Way => site == home ? null : site.Role == SiteRole.Leaf ? "at a leaf" : "in another region";

    private World World => workload.World;

    /// <summary>Heartbeats end a session only after minutes, unless the settings say otherwise.</summary>
    private bool MayBeEvicted => World.Slowness > 1 || home.Settings.Block("streaming").Any(static key => key.Key is ['h', 'b', '_', ..]);

    /// <summary>Returns its session, and insists on a new one if that has ended.</summary>
    public async Task<StanClient> OpenAsync()
    {
        if (_session is { Ended.IsCompleted: false })
        {
            return _session;
        }

        if (_session is { IsLost: true })
        {
            World.Ledger.Count("streaming sessions: lost");
            if (!IsDisturbed && !MayBeEvicted)
            {
                World.Ledger.Report("streaming session: ends without a cause", $"{id} at {site}");
            }
        }

        var answer = new StanAnswer(StanAnswer.Lost);
        return await World.EventuallyAsync(async () => (answer = await TryOpenAsync()).IsSuccess)
            ? _session!
            : throw new StuckException($"streaming session: is never opened, {answer}", $"{id} at {site}");
    }

    /// <summary>Asks once for a new session.</summary>
    public async Task<StanAnswer> TryOpenAsync()
    {
        _session = new StanClient(_nats ??= workload.Connect(site, account.Owner, "streaming"), home.StreamingId, id);
        return Note(await _session.ConnectAsync());
    }

    /// <summary>Ends the program, in good order or like a crash. <see cref="OpenAsync"/> starts it again.</summary>
    public async Task EndAsync(bool isCrash)
    {
        var (session, nats) = (_session, _nats);
        (_session, _nats) = (null, null);
        if (!isCrash && session is { Ended.IsCompleted: false })
        {
            Note(await session.CloseAsync());
        }

        await (nats?.CloseAsync(isCrash) ?? Task.CompletedTask);
        session?.Abandon();
    }

    /// <summary>A late connect or close ends the session that has the id by then.</summary>
    private StanAnswer Note(StanAnswer answer)
    {
        IsDisturbed |= answer.IsInDoubt;
        return answer;
    }
}
