using System.Text;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Records;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary><c>/connz</c>: the connections, selected, sorted and paged.</summary>
internal sealed class ConnzPage(ConnectionRegistry registry, ServerIdentity identity, TimeProvider time)
{
    public ConnzReport Build(IQueryCollection parameters)
    {
        var query = ConnzQuery.Parse(parameters);
        var now = Moment.Now(time);
        List<ConnectionView> selected = [.. Select(query)];
        ConnectionView[] page = [.. Sort(selected, query, now).Skip(query.Offset).Take(query.Limit)];
        return new ConnzReport
        {
            ServerId = identity.Id,
            Now = GoFormat.Time(now.Utc),
            NumConnections = page.Length,
            Total = selected.Count,
            Offset = query.Offset,
            Limit = query.Limit,
            Connections = [.. page.Select(view => Show(view, query, now))],
        };
    }

    private static ConnectionReport Show(ConnectionView view, ConnzQuery query, Moment now)
    {
        var report = ConnectionReport.Of(view, now, query.WithAuth);
        if (query.WithSubjects && view.SubscriptionCount > 0)
        {
            return report with { SubscriptionsList = [.. view.Subjects] };
        }

        if (!query.WithSubscriptionDetail || view.SubscriptionCount == 0)
        {
            return report;
        }

        var account = query.WithAuth ? view.Account : null;
        return report with { SubscriptionsListDetail = [.. view.OpenSubscriptions().Select(one => SubscriptionReport.Of(one, account))] };
    }

    private IEnumerable<ConnectionView> Select(ConnzQuery query)
    {
        IEnumerable<ConnectionView> all = [];
        if (query.WithOpen)
        {
            all = registry.Open.Select(static connection => ConnectionView.Of(connection));
        }

        // As in nats-server, the global account has no closed connections. The refused logins of all other accounts would be among them.
        if (query.WithClosed && query.Account != AccountNames.Global)
        {
            all = all.Concat(registry.SnapshotClosed().Select(static closed => ConnectionView.Of(closed)));
        }

        if (query.Cid > 0)
        {
            all = all.Where(view => view.Id.Value == query.Cid);
        }

        if (!string.IsNullOrEmpty(query.User))
        {
            all = all.Where(view => view.Options.Login == query.User);
        }

        if (!string.IsNullOrEmpty(query.Account))
        {
            all = all.Where(view => view.Account == query.Account);
        }

        if (!string.IsNullOrEmpty(query.MqttClient))
        {
            all = all.Where(view => view.Options.MqttClient == query.MqttClient);
        }

        if (!string.IsNullOrEmpty(query.FilterSubject))
        {
            all = all.Where(view => HasInterest(view, query.FilterSubject));
        }

        return all;
    }

    private static bool HasInterest(ConnectionView view, string filter)
    {
        var subject = Encoding.UTF8.GetBytes(filter);
        return view.Subjects.Any(pattern => Wildcards.Matches(Encoding.UTF8.GetBytes(pattern), subject));
    }

    /// <summary>Sorts the connections: oldest first by id or start time, largest first by any counter.</summary>
    private static IEnumerable<ConnectionView> Sort(IEnumerable<ConnectionView> views, ConnzQuery query, Moment now) => query.Sort switch
    {
        "start" => views.OrderBy(static view => view.Statistics.Start.Monotonic),
        "subs" => views.OrderByDescending(static view => view.SubscriptionCount),
        "pending" => views.OrderByDescending(static view => view.PendingBytes),
        "msgs_to" => views.OrderByDescending(static view => view.Totals.OutMessageCount),
        "msgs_from" => views.OrderByDescending(static view => view.Totals.InMessageCount),
        "bytes_to" => views.OrderByDescending(static view => view.Totals.OutBytes),
        "bytes_from" => views.OrderByDescending(static view => view.Totals.InBytes),
        "last" => views.OrderByDescending(static view => view.LastActivity.Monotonic),
        "idle" => views.OrderByDescending(view => view.IdleAt(now)),
        "uptime" => views.OrderByDescending(view => view.UptimeAt(now)),
        "stop" => views.OrderByDescending(view => view.EndOr(now).Monotonic),
        "reason" => views.OrderBy(static view => view.Reason is { } reason ? ClosedReasons.Text(reason) : "", StringComparer.Ordinal),
        "rtt" => views.OrderByDescending(static view => view.Statistics.RoundTripTime),
        _ => views.OrderBy(static view => view.Id.Value),
    };
}

/// <summary>The content of <c>/connz</c>.</summary>
internal sealed record ConnzReport
{
    public required string ServerId { get; init; }
    public required string Now { get; init; }
    public int NumConnections { get; init; }
    public int Total { get; init; }
    public int Offset { get; init; }
    public int Limit { get; init; }
    public required IReadOnlyList<ConnectionReport> Connections { get; init; }
}
