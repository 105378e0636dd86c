using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Mqtt;

/// <summary>
/// Gives each connection a will of its own. While nothing fails, it comes once if its connection breaks, and not after a goodbye.
/// </summary>
public sealed class Wills(Fleet fleet)
{
    private static readonly TimeSpan Promptly = TimeSpan.FromSeconds(3);

    private readonly Dictionary<Post, MqttConnection> _ended = [];
    private readonly OrderedDictionary<Post, TimeSpan> _seen = [];

    private World World => fleet.World;

    public MqttMessage Draw(Device device, string topic, Random random)
    {
        MqttProperty[] delay = device.Hello.IsVersion5 && random.Chance(0.3) ? [new(PropertyKind.WillDelay, random.Pick(1, 3, 100))] : [];
        var post = fleet.Issue(device.Name, device.Site, new MqttMessage(topic, [], random.Next(3), random.Chance(0.4)) { Properties = delay });
        post.IsWill = true;
        return post.Sent;
    }

    public void OnEnded(Device device, MqttConnection connection)
    {
        if (connection.Hello.Will is not { } will || connection.AcceptedAt is null)
        {
            return;
        }

        var post = fleet.Find(will.Payload)!;
        _ended[post] = connection;
        post.Message.Note(device.Name, $"had it as its will at {connection.Server}, and ends: {connection.Ending}");
        if (connection.Ending is Ending.Crash or Ending.GoodbyeWithWill or Ending.Forsaken && will.Properties.Count == 0 && !fleet.MayThrowOut)
        {
            fleet.Invite(post);
            fleet.AcknowledgeIfSteady(post, connection.OpenedAt, Promptly, () => true);
        }
    }

    /// <summary>Takes a will from a NATS subscriber, to which nothing is sent again.</summary>
    public void OnSeen(Post post)
    {
        fleet.Ledger.Count("mqtt: wills");
        if (!_seen.TryAdd(post, World.Now) && fleet.WasSteady(post.Site, _seen[post], World.Now))
        {
            Report("comes twice", post.Message);
        }
    }

    public void Check()
    {
        foreach (var (post, seenAt) in _seen)
        {
            if (_ended.GetValueOrDefault(post) is not { EndedAt: { } endedAt } connection || fleet.MayThrowOut
                || !fleet.WasSteady(post.Site, connection.OpenedAt, seenAt))
            {
                continue;
            }

            if (connection.Ending == Ending.Goodbye)
            {
                Report("comes after a goodbye", post.Message);
            }
            else if (connection.Ending != Ending.ByServer && seenAt < endedAt)
            {
                Report("comes while its device is connected", post.Message);
            }
        }
    }

    private void Report(string anomaly, Message will) => fleet.Ledger.Report($"mqtt will: {anomaly}", $"{will} of {will.Publisher}", will);
}
