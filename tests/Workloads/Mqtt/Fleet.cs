using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Mqtt;

/// <summary>The devices of one workload and their messages, whose topics are all below one root.</summary>
public sealed class Fleet
{
    /// <summary>Routes are dialed again, and leaders and lost connections are found, within this time after a fault.</summary>
    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(20);

    private readonly Dictionary<Message, Post> _posts = [];

    public Fleet(Workload workload, Site site, Account account)
    {
        (Workload, Site, Account) = (workload, site, account);
        (Wills, Retained) = (new Wills(this), new RetainedValues(this));
    }

    /// <summary>Raised for each message as it is published.</summary>
    public event Action<Post>? Published;

    public Workload Workload { get; }

    /// <summary>The site of most of its devices.</summary>
    public Site Site { get; }

    /// <summary>Another region, for whose stream its devices wait; null for none.</summary>
    public Site? FarSite { get; set; }

    public Account Account { get; }

    public List<Device> Devices { get; } = [];

    public Wills Wills { get; }

    public RetainedValues Retained { get; }

    /// <summary>Whether the server may end connections although nothing has failed, and so leave their last packets unread.</summary>
    public bool MayThrowOut { get; set; }

    /// <summary>Since when all servers are up, and all devices have connected.</summary>
    public TimeSpan ReadyAt { get; set; } = TimeSpan.MaxValue;

    public string Root => Workload.Name;

    public World World => Workload.World;

    public Ledger Ledger => World.Ledger;

    public Random Random => Workload.Random;

    public Post this[Message message] => _posts[message];

    /// <summary>Null for a payload that is not of this fleet.</summary>
    public Post? Find(ReadOnlySpan<byte> payload) => Ledger.Find(payload) is { } message ? _posts.GetValueOrDefault(message) : null;

    /// <summary>Whether a site was without faults and their consequences for a time.</summary>
    public bool WasSteady(Site site, TimeSpan from, TimeSpan to) => to >= ReadyAt && !site.Troubles.AreBetween(from - Recovery, to)
        && (FarSite is not { } far || !Array.Exists([far.Troubles, far.LineTroubles, site.LineTroubles], one => one.AreBetween(from - Recovery, to)));

    /// <summary>Whether a server belongs to a cluster of three or more, in which one other server is held, and nothing else has failed of late.</summary>
    public bool IsSpared(Server server) => server.Site.Servers is { Count: >= 3 } servers && !server.IsHeld && servers.Exists(static other => other.IsHeld)
        && World.Now >= ReadyAt && server.Site.Troubles.CountBetween(World.Now - Recovery, World.Now) == 1;

    /// <summary>Enters a message in the ledger, and gives it its payload. A size below 0 leaves it empty, which clears a retained value.</summary>
    public Post Issue(string publisher, Site site, MqttMessage draft, int size = 0)
    {
        var message = Ledger.Issue(publisher, Account, MqttFilter.SubjectOf(draft.Topic), size);
        var post = _posts[message] = new Post(message, size < 0 ? draft : draft with { Payload = message.Payload }, site);
        message.Note(publisher, $"gives it QoS {draft.Qos}{(draft.IsRetained ? " and the retain flag" : "")}, at {site}");
        if (draft.IsRetained)
        {
            Retained.Add(post);
        }

        return post;
    }

    /// <summary>Tells all receivers of a message that is published now.</summary>
    public void Invite(Post post)
    {
        if (post.Sent.Payload.Length > 0 && post.Site.Role != SiteRole.Copy)
        {
            Devices.ForEach(device => device.Invite(post));
            Published?.Invoke(post);
        }
    }

    /// <summary>Takes a message that gets no acknowledgement for stored, if nothing has failed from <paramref name="since"/> until a while after now.</summary>
    public void AcknowledgeIfSteady(Post post, TimeSpan since, TimeSpan wait, Func<bool> isAlsoTrue)
    {
        Workload.Detach(AcknowledgeAsync());

        async Task AcknowledgeAsync()
        {
            await World.WaitAsync(wait.TotalSeconds);
            if (post.Sent.Qos > 0 && WasSteady(post.Site, since, World.Now) && isAlsoTrue())
            {
                post.Message.Acknowledge("none is due, and nothing has failed");
            }
        }
    }
}
