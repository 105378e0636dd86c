using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Mqtt;

/// <summary>
/// A shared subscription: one share name with one filter. By the standard each of its messages reaches a member, also if the lasting members are away.
/// </summary>
internal sealed class SharedGroup
{
    /// <summary>A server learns within this time that a member has come or gone at another.</summary>
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(100);

    private readonly Fleet _fleet;
    private readonly List<SharedGroup> _all;
    private NatsClient? _program;

    public SharedGroup(Fleet fleet, MqttFilter filter, List<SharedGroup> all)
    {
        (_fleet, Filter, _all, Inbox) = (fleet, filter, all, new Inbox(fleet, filter.Text, isShared: true));
        Inbox.Owed.Circumstance = Explain;
    }

    public MqttFilter Filter { get; }

    public Inbox Inbox { get; }

    private IEnumerable<SharedGroup> Namesakes => _all.Where(other => other != this && other.Filter.ShareName == Filter.ShareName);

    private IEnumerable<MqttConnection> Connections =>
        Inbox.Devices.SelectMany(static member => member.Line.Connections).Where(static one => one.AcceptedAt is not null);

    /// <summary>Lets a NATS program join, for which the share name is a queue group.</summary>
    public void AddProgram()
    {
        _program = _fleet.Workload.Connect(_fleet.Site, _fleet.Account.Owner, "queue");
        _program.Subscribe(MqttFilter.SubjectOf(Filter.TopicFilter), OnReceived, Filter.ShareName);

        void OnReceived(NatsMessage received)
        {
            if (_fleet.Find(received.Payload) is { } post && Filter.Matches(post.Topic))
            {
                Inbox.Owed.Allow(post.Message);
            }

            Inbox.Owed.Receive(received.Payload, $"as {_program.Name} at {_program.Server}");
        }
    }

    /// <summary>Excuses what may have gone to a member that was unsubscribing, or to a NATS program that lost its connection.</summary>
    public void Forgive()
    {
        var subscriptions = Inbox.Devices.SelectMany(static member => member.Subscriptions.All).ToList();
        Inbox.Excuse("a member was unsubscribing", post => subscriptions.Exists(
            one => one.LeavingAt <= post.Message.AcknowledgedAt + Moment && !(one.EndedAt < post.Message.SentAt - Moment)));
        if (_program is not null)
        {
            Inbox.Excuse("core NATS repeats nothing", post => _program.Connections > 1
                || !_fleet.WasSteady(_fleet.Site, post.Message.SentAt, (post.Message.AcknowledgedAt ?? _fleet.World.Now) + Moment));
        }
    }

    private string? Explain(Message message)
    {
        var (from, to) = (message.SentAt - Moment, (message.AcknowledgedAt ?? message.SentAt) + Moment);
        var leaving = Connections.FirstOrDefault(one => one.EndedAt >= from && one.EndedAt <= to);
        var isTakenByNamesake = Namesakes.Any(other => other.Filter.Matches(_fleet[message].Topic)
            && (other.Inbox.Owed.HasArrived(message) || (leaving is null && other.LosesMember(from, to))));
        var isInFault = _fleet.Site.Troubles.AreBetween(from - TimeSpan.FromSeconds(3), to + TimeSpan.FromSeconds(1));
        return isTakenByNamesake ? "taken by another filter with its share name"
            : !KeepsMember(from, to) ? "while no member is connected"
            : leaving is not null && !isInFault ? $"while one member {WayOf(leaving.Ending)} and another stays"
            : isInFault || to < _fleet.ReadyAt || HasDeadConnection(from, to) ? "in a fault of servers or of their lines"
            : null;
    }

    private bool KeepsMember(TimeSpan from, TimeSpan to) => _program is not null || Inbox.Devices.Exists(member =>
        member.Subscriptions.All.Any(one => one.GrantedAt < from && !(one.LeavingAt <= to))
        && member.Line.Connections.Exists(one => one.AcceptedAt < from && !(one.EndedAt <= to)));

    /// <summary>Whether a member still trusts a connection that it has had through a recent fault, and will find silent or closed.</summary>
    private bool HasDeadConnection(TimeSpan from, TimeSpan to) => !_fleet.WasSteady(_fleet.Site, from, to) && Connections.Any(one =>
        one is { AcceptedAt: { } acceptedAt, Ending: Ending.Silence or Ending.ByServer } && acceptedAt < from && one.EndedAt > to
        && _fleet.Site.Troubles.AreBetween(acceptedAt, from));

    private bool LosesMember(TimeSpan from, TimeSpan to) => Inbox.Devices.Exists(member =>
        member.Line.Connections.Exists(one => one.EndedAt >= from && one.EndedAt <= to)
        || member.Subscriptions.All.Any(one => one.LeavingAt <= to && !(one.EndedAt < from)));

    private static string WayOf(Ending ending) => ending is Ending.Goodbye or Ending.GoodbyeWithWill ? "says goodbye" : "loses its connection";
}
