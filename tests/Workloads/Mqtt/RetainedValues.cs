using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Mqtt;

/// <summary>The retained messages of a fleet. A new subscriber gets no value that an acknowledged one has replaced, and misses none.</summary>
public sealed class RetainedValues(Fleet fleet)
{
    private const string Kind = "mqtt retained value";

    private readonly OrderedDictionary<string, List<Post>> _byTopic = [];

    private World World => fleet.World;

    public void Add(Post post)
    {
        _byTopic.TryAdd(post.Topic, []);
        _byTopic[post.Topic].Add(post);
    }

    public bool WasCleared(string topic) => _byTopic.GetValueOrDefault(topic)?.Exists(static post => post.Sent.Payload.Length == 0) == true;

    /// <summary>Judges a value that a subscription has got, which was asked for no sooner than <paramref name="askedAt"/>.</summary>
    public void Check(Post value, Site site, TimeSpan askedAt, string reader, string kind = Kind)
    {
        fleet.Ledger.Count("mqtt: retained values that are read");
        if (value is { Connection: not null } && value.Site == site && _byTopic.GetValueOrDefault(value.Topic)?.FindLast(
                post => post.Connection is not null && post.Site == site && value.Precedes(post) && post.Message.AcknowledgedAt <= askedAt) is { } newer)
        {
            fleet.Ledger.Report(
                value.IsSentAgain ? $"{Kind}: is an older one, which was also sent on a former connection" : $"{kind}: is an older one",
                $"{reader} gets {value.Message} in place of {newer.Message}\n{newer.Message.Life()}",
                value.Message);
        }
    }

    /// <summary>Reads all values with a new client.</summary>
    /// <param name="backup">Null for those that the fleet's site has now.</param>
    public async Task AuditAsync(RestoredBackup? backup = null)
    {
        var (from, to, kind) = (backup?.BegunAt ?? World.Now, backup?.EndedAt ?? World.Now, backup is null ? Kind : $"restored {Kind}");
        if (_byTopic.Count == 0)
        {
            return;
        }

        var missing = _byTopic.Values.Select(posts => FindSure(posts.FindAll(post => post.Message.SentAt <= to), from)).OfType<Post>().ToList();
        var line = StartReader(backup?.Copy ?? fleet.Site, from, kind, value => missing.RemoveAll(post => post.Topic == value.Topic));
        await line.RequireConnectedAsync($"{(backup is null ? "" : "restored ")}mqtt device: a new one cannot connect");
        await World.WaitAsync(0.5);
        await World.EventuallyAsync(() => Task.FromResult(missing.Count == 0));
        missing.ForEach(post => fleet.Ledger.Report($"{kind}: lost", $"A new subscriber gets none for {post.Topic}", post.Message));
        line.Stop();
    }

    /// <summary>Has new clients read the values now and then, and at once after a fault, before the next values cover what that has done.</summary>
    public async Task WatchAsync()
    {
        for (var wasTroubled = false; await World.WaitAsync(TimeSpan.FromSeconds(0.3 * World.Slowness), World.StormEnded);)
        {
            var isTroubled = fleet.Site.Troubles.AreBetween(World.Now - TimeSpan.FromSeconds(0.2), World.Now);
            if (_byTopic.Count > 0 && ((wasTroubled && !isTroubled) || fleet.Random.Chance(0.03)))
            {
                var line = StartReader(fleet.Site, World.Now, Kind, static _ => { });
                await World.WaitAsync(1);
                line.Stop();
            }

            wasTroubled = isTroubled;
        }
    }

    private Redialer StartReader(Site site, TimeSpan askedAt, string kind, Action<Post> read)
    {
        var client = new MqttClient(World, fleet.Workload.NewClientName("reader"));
        var line = new Redialer(client, site, fleet.Random, () => new MqttHello("", fleet.Account.Owner, fleet.Random.Chance(0.5)));
        client.Accepted = _ => client.Subscribe(new MqttFilter($"{fleet.Root}/#", fleet.Random.Next(3)), identifier: 0, static _ => { });
        client.Received = delivery =>
        {
            if (delivery.IsRetained && fleet.Find(delivery.Payload) is { } value)
            {
                read(value);
                Check(value, fleet.Site, askedAt, client.Name, kind);
            }
        };
        line.Start();
        return line;
    }

    /// <summary>The last value of a topic, if no message that clears the topic or expires can have come behind it.</summary>
    private Post? FindSure(List<Post> posts, TimeSpan acknowledgedBy) =>
        posts.FindLast(post => post.Site == fleet.Site && post.Connection is not null && post.Message.AcknowledgedAt <= acknowledgedBy) is { } last
        && posts.TrueForAll(post => (post.Sent.Payload.Length > 0 && post.Life is null) || (post.Precedes(last) && !post.IsSentAgain))
            ? last
            : null;
}
