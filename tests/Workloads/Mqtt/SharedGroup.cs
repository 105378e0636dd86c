using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Clients.Nats;

namespace Bayou.Workloads.Mqtt;

/// <summary>
/// A shared subscription: one share name with one filter. By the standard each of its messages reaches a member, also if the lasting members are away.
/// </summary>
internal sealed class SharedGroup(Fleet fleet, MqttFilter filter)
{
    private static readonly TimeSpan TimeOnTheWay = TimeSpan.FromSeconds(3);

    private readonly HashSet<Post?> _taken = [];
    private NatsClient? _program;

    public MqttFilter Filter => filter;

    public Inbox Inbox { get; } = new(fleet, filter.Text, isShared: true);

    /// <summary>Starts a NATS program whose queue group has the share name, so that it divides the messages with the members.</summary>
    public void AddProgram()
    {
        _program = fleet.Workload.Connect(fleet.Site, fleet.Account.Owner, "queue");
        _program.Subscribe(MqttFilter.SubjectOf(filter.TopicFilter), received => _taken.Add(fleet.Find(received.Payload)), filter.ShareName);
    }

    /// <summary>Whether the program has got a message, or may have been chosen while a fault was in the way. Core NATS does not send it again.</summary>
    public bool MayHaveTaken(Post post)
    {
        var (from, to) = (post.Message.SentAt, (post.Message.AcknowledgedAt ?? fleet.World.Now) + TimeOnTheWay);
        return _program is not null && filter.Matches(post.Topic)
            && (_taken.Contains(post) || (_program.Connections > 1 && from <= _program.ConnectedAt) || !fleet.WasSteady(fleet.Site, from, to));
    }

    /// <summary>Excuses messages of QoS 2 that may have been on their way to a member whose session then ended. The standard gives them to no other.</summary>
    public void Forgive()
    {
        var ends = Inbox.Devices.Where(static member => !member.IsLasting).SelectMany(static member => member.Line.Connections).ToList();
        Inbox.Excuse(
            "the session of a member has ended", post => Math.Min(post.Sent.Qos, filter.Qos) == 2 && ends.Exists(one => one.EndedAt >= post.Message.SentAt));
    }
}
