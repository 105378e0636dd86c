using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Records;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary><c>/subsz</c>: figures of the subject tree, and with <c>?subs=1</c> or <c>?test=subject</c> the subscriptions.</summary>
internal sealed class SubszPage(AccountTable accounts, ConnectionRegistry registry, ServerIdentity identity, TimeProvider time)
{
    private const int DefaultLimit = 1024;

    public SubszReport Build(IQueryCollection query)
    {
        string? test = query["test"];
        var testSubject = Encoding.UTF8.GetBytes(test ?? "");
        if (testSubject.Length > 0 && !SubjectRules.IsValidLiteral(testSubject))
        {
            throw new MonitoringQueryException($"invalid test subject, must be valid publish subject: {test}");
        }

        var withList = query.GetBool("subs");
        var offset = Math.Max(0, query.GetInt("offset"));
        var limit = query.GetInt("limit") is var given && given > 0 ? given : DefaultLimit;
        string? account = query["acc"];

        var trees = accounts.All.Where(one => string.IsNullOrEmpty(account) || one.Name == account).Select(static one => one.Router.Tree.GetStatistics());
        var report = new SubszReport(SubjectTreeStatistics.Sum(trees))
        {
            ServerId = identity.Id, Now = GoFormat.Time(time.GetUtcNow()), Offset = offset, Limit = limit,
        };
        if (!withList)
        {
            return report;
        }

        var all = List(account, testSubject);
        return report with { Total = all.Count, SubscriptionsList = [.. all.Skip(offset).Take(limit)] };
    }

    private List<SubscriptionReport> List(string? account, byte[] testSubject) =>
    [
        .. registry.Open
            .Where(connection => string.IsNullOrEmpty(account) || connection.Account.Name == account)
            .SelectMany(static connection => connection.Subscriptions.Snapshot())
            .Where(subscription => testSubject.Length == 0 || Wildcards.Matches(subscription.Subject, testSubject))
            .Select(static subscription => SubscriptionReport.Of(subscription, subscription.Connection.AccountName)),
    ];
}

/// <summary>The content of <c>/subsz</c>.</summary>
internal sealed record SubszReport : SublistReport
{
    public SubszReport(SubjectTreeStatistics tree)
        : base(tree)
    {
    }

    public required string ServerId { get; init; }
    public required string Now { get; init; }
    public int Total { get; init; }
    public int Offset { get; init; }
    public int Limit { get; init; }
    public IReadOnlyList<SubscriptionReport>? SubscriptionsList { get; init; }
}
