using Bayou.Workloads.Clients.Mqtt;

namespace Bayou.Workloads.Mqtt;

/// <summary>
/// A shared subscription: one share name with one filter. By the standard each of its messages reaches a member, also if the lasting members are away.
/// </summary>
internal sealed class SharedGroup(Fleet fleet, MqttFilter filter)
{
    public MqttFilter Filter => filter;

    public Inbox Inbox { get; } = new(fleet, filter.Text, isShared: true);

    /// <summary>Starts a NATS program whose queue group has the share name. It must take no message from the members.</summary>
    public void AddProgram() =>
        fleet.Workload.Connect(fleet.Site, fleet.Account.Owner, "queue").Subscribe(MqttFilter.SubjectOf(filter.TopicFilter), static _ => { }, filter.ShareName);

    /// <summary>Excuses messages of QoS 2 that may have been on their way to a member whose session then ended. The standard gives them to no other.</summary>
    public void Forgive()
    {
        var ends = Inbox.Devices.Where(static member => !member.IsLasting).SelectMany(static member => member.Line.Connections).ToList();
        Inbox.Excuse(
            "the session of a member has ended", post => Math.Min(post.Sent.Qos, filter.Qos) == 2 && ends.Exists(one => one.EndedAt >= post.Message.SentAt));
    }
}
