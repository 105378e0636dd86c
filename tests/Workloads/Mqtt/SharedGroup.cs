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

    /// <summary>The messages that the program's plain subscription has got, each with the number of its connection, oldest first.</summary>
    private readonly List<(Post? Post, int Connection)> _seen = [];

    private NatsClient? _program;

    public MqttFilter Filter => filter;

    public Inbox Inbox { get; } = new(fleet, filter.Text, isShared: true);

    /// <summary>Starts a NATS program whose queue group has the share name, so that it divides the messages with the members.</summary>
    public void AddProgram()
    {
        _program = fleet.Workload.Connect(fleet.Site, fleet.Account.Owner, "queue");
        _program.Subscribe(MqttFilter.SubjectOf(filter.TopicFilter), received => _taken.Add(fleet.Find(received.Payload)), filter.ShareName);
        _program.Subscribe(MqttFilter.SubjectOf(filter.TopicFilter), received => _seen.Add((fleet.Find(received.Payload), _program.Connections)));
    }

    /// <summary>Whether the program has got a message, or the message may have been lost on the way to it. Core NATS does not send it again.</summary>
    public bool MayHaveTaken(Post post)
    {
        if (_program is null || !filter.Matches(post.Topic))
        {
            return false;
        }

        if (_taken.Contains(post))
        {
            return true;
        }

        var (from, to) = (post.Message.SentAt, (post.Message.AcknowledgedAt ?? fleet.World.Now) + TimeOnTheWay);
        var (isSteady, connection) = (fleet.WasSteady(fleet.Site, from, to), FindWitness(post));

        // After a reconnect, a server that is cut off may still choose the program's former connection.
        if (!post.IsSentAgain && (connection == 1 || (connection is not null && isSteady)))
        {
            return false;
        }

        return !isSteady || (_program.Connections > 1 && from <= _program.ConnectedAt);
    }

    /// <summary>Excuses messages of QoS 2 that may have been on their way to a member whose session then ended. The standard gives them to no other.</summary>
    public void Forgive()
    {
        var ends = Inbox.Devices.Where(static member => !member.IsLasting).SelectMany(static member => member.Line.Connections).ToList();
        Inbox.Excuse("the session of a member has ended", post => Math.Min(post.Sent.Qos, filter.Qos) == 2 && ends.Exists(one => MayHaveBeenSent(post, one)));
    }

    /// <summary>Whether a message may have been written to a connection that has ended. After a goodbye without faults, its client has seen all such.</summary>
    private bool MayHaveBeenSent(Post post, MqttConnection connection) => connection.EndedAt + TimeOnTheWay is { } end && end >= post.Message.SentAt
        && (connection.Unheeded is not { } unheeded || !fleet.WasSteady(fleet.Site, connection.OpenedAt, end)
            || unheeded.Exists(payload => fleet.Find(payload) == post));

    /// <summary>
    /// The connection on which the plain subscription has got a message; null if it has not, or the connection may have ended right behind it. Servers pass a
    /// message on once for both subscriptions, so the queue group would have got it there too if it had been chosen.
    /// </summary>
    private int? FindWitness(Post post)
    {
        var index = _seen.FindIndex(one => one.Post == post);
        if (index < 0)
        {
            return null;
        }

        var next = index + 1 < _seen.Count ? _seen[index + 1].Connection : _program!.Connections;
        return next == _seen[index].Connection ? next : null;
    }
}
