using System.Text;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Claims;

/// <summary>A published message, and the accounts and subjects at which it should arrive.</summary>
internal sealed record Probe(string Text, List<(Company Company, string Subject)> Places);

/// <summary>The connections of signed users, which stay through all changes, and the comparison of what they can do with a <see cref="RightsModel"/>.</summary>
internal sealed class Visitors(Workload workload, Issuer issuer, string sentinel)
{
    private const int MostKept = 12;

    private static readonly string[] Filters = ["chat", Sharing.Stream, Sharing.Service, "from.*", ">"];

    private readonly List<Visitor> _all = [];
    private readonly Dictionary<string, Login> _logins = new(StringComparer.Ordinal);
    private readonly List<Delivery> _received = [];
    private int _probeCount;

    /// <summary>The messages that have been published, for the caller to take.</summary>
    public List<Probe> Probes { get; } = [];

    /// <summary>Connects a user while things change. It may be refused, or be let in by a server that is behind.</summary>
    public async Task ArriveAsync(SignedUser user, Server server) => (await ConnectAsync(user, server)).MayBeClosed = true;

    /// <summary>Notes claims that a server may go by for a while, and for which it may close connections.</summary>
    public void Allow(RightsModel passing) => _all.ForEach(visitor => visitor.MayBeClosed |= passing.Judge(visitor.User) is null);

    /// <summary>Notes that a server ends.</summary>
    public void Lose(Server server) => _all.ForEach(visitor => visitor.MayBeClosed |= visitor.Server == server);

    /// <summary>Checks the connections that have been there, before any new login could bring a server up to date.</summary>
    public async Task CheckOldAsync(RightsModel model, Action<string, string> report)
    {
        // A client notices a cut of the power only when it sends.
        await Task.WhenAll(_all.Select(static visitor => visitor.Client.FlushAsync()));
        foreach (var visitor in _all)
        {
            var (isOpen, isDue) = (visitor.Client.Server is not null, model.Judge(visitor.User) is not null);
            if (isOpen && !isDue)
            {
                report("a client stays that may no longer connect", $"{visitor}");
            }
            else if (!isOpen && isDue && !visitor.MayBeClosed)
            {
                report("a client is closed that may stay", $"{visitor}");
            }

            workload.Ledger.Count($"claims: older connections that {(isOpen ? "stay" : "are closed")}");
            (visitor.IsOld, visitor.MayBeClosed) = (true, false);
        }

        _all.RemoveAll(static visitor => visitor.Client.Server is null);
        await ProbeAsync(model, report);
    }

    /// <summary>Connects users, and checks them beside the older connections.</summary>
    public async Task CheckNewAsync(RightsModel model, IEnumerable<(SignedUser User, Server Server)> logins, Action<string, string> report)
    {
        foreach (var visitor in await Task.WhenAll(logins.Select(login => ConnectAsync(login.User, login.Server))))
        {
            var isLetIn = visitor.Client.Connections > 0;
            if (visitor.Client.IsClosed)
            {
                report("a login gets no answer", $"{visitor}");
            }
            else if (isLetIn != model.Judge(visitor.User) is not null)
            {
                report(isLetIn ? "a user gets in that may not" : "a user is refused that may get in", $"{visitor}");
            }

            workload.Ledger.Count($"claims: {(visitor.User.IsGuest ? "guests" : "users")} that are {(isLetIn ? "let in" : "refused")}");
        }

        await ProbeAsync(model, report);
    }

    /// <summary>Closes some connections, at times all of an account, so that caches forget it.</summary>
    public async Task ThinOutAsync()
    {
        var (random, kept) = (workload.Random, 0);
        var (absent, order) = (issuer.Companies.Where(_ => random.Chance(0.3)).ToList(), _all.ToArray());
        random.Shuffle(order);
        foreach (var visitor in order.Where(visitor => absent.Contains(visitor.User.Company) || ++kept > MostKept))
        {
            _all.Remove(visitor);
            await visitor.Client.CloseAsync();
        }
    }

    private async Task<Visitor> ConnectAsync(SignedUser user, Server server)
    {
        var login = _logins[user.Name] = _logins.GetValueOrDefault(user.Name) ?? user.ToLogin(sentinel);
        var visitor = new Visitor(user, server, workload.Connect(() => [server], login, $"{user}-"));
        foreach (var filter in Filters)
        {
            visitor.Client.Subscribe(filter, message => _received.Add(new Delivery(visitor, filter, message.Subject, message.Text)));
        }

        if (await visitor.Client.WaitAdmittedAsync() == true)
        {
            _all.Add(visitor);
        }

        return visitor;
    }

    /// <summary>Has each connection publish to all subjects, and compares what arrives at all subscriptions with the model.</summary>
    private async Task ProbeAsync(RightsModel model, Action<string, string> report)
    {
        // A subscription that a server has ended does not come back with its permission.
        _all.ForEach(static visitor => visitor.Client.Resubscribe());
        await DrainAsync();
        _received.Clear();
        var (expected, senders) = (new List<Delivery>(), new Dictionary<string, string>(StringComparer.Ordinal));
        string[] subjects = ["chat", Sharing.Stream, .. issuer.Companies.Select(static company => Sharing.LocalOf(Sharing.Service, company))];
        var judged = _all.Select(visitor => (Visitor: visitor, Grants: model.Judge(visitor.User))).ToList();
        foreach (var ((sender, grants), subject) in judged.SelectMany(sender => subjects.Select(subject => (sender, subject))))
        {
            var text = $"probe {++_probeCount}";
            senders[text] = $"{subject} of {sender}";
            sender.Client.Publish(subject, Encoding.ASCII.GetBytes(text));
            Probes.Add(new Probe(text, grants?.LetPublish(subject) == true ? [.. model.Follow(sender.User.Company, subject)] : []));
            expected.AddRange(
                from place in Probes[^1].Places
                from receiver in judged
                where receiver.Visitor.User.Company == place.Company
                from filter in Filters
                where receiver.Grants?.LetReceive(filter, place.Subject) == true
                select new Delivery(receiver.Visitor, filter, place.Subject, text));
        }

        await DrainAsync();
        var missing = expected.ToHashSet();
        _received.FindAll(delivery => !missing.Remove(delivery)).ForEach(delivery => Report("gets a message that it may not get, or twice", delivery));
        expected.FindAll(missing.Contains).ForEach(delivery => Report("misses a message", delivery));
        workload.Ledger.Count("claims: deliveries that are compared", expected.Count);

        void Report(string what, Delivery delivery) => report(
            $"a client {what}",
            $"{delivery.Receiver} on {delivery.Filter}: {delivery.Subject}, which is {senders.GetValueOrDefault(delivery.Text, delivery.Text)}");
    }

    /// <summary>Waits until the servers have read all that was sent, and have had the time to pass it on. Nothing says that a message will not come.</summary>
    private async Task DrainAsync()
    {
        await Task.WhenAll(_all.Select(static visitor => visitor.Client.FlushAsync()));
        await workload.World.WaitAsync(workload.World.Stage.IsSimulated ? 0.2 : 1);
    }

    private sealed record Delivery(Visitor Receiver, string Filter, string Subject, string Text);

    private sealed class Visitor(SignedUser user, Server server, NatsClient client)
    {
        public SignedUser User => user;

        public Server Server => server;

        public NatsClient Client => client;

        /// <summary>Whether it has connected before the last changes had settled.</summary>
        public bool IsOld { get; set; }

        public bool MayBeClosed { get; set; }

        public override string ToString() => $"{(IsOld ? "older " : "")}{client.Name} at {server}";
    }
}
