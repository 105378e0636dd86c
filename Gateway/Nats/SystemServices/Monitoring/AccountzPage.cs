using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary><c>/accountz</c>: the names of the accounts, or with <c>?acc=name</c> one of them.</summary>
internal sealed class AccountzPage(AccountTable accounts, ReloadableSettings settings, ServerIdentity identity, TimeProvider time)
{
    public AccountzReport Build(IQueryCollection query)
    {
        string? name = query["acc"];
        var report = new AccountzReport { ServerId = identity.Id, Now = GoFormat.Time(time.GetUtcNow()), SystemAccount = accounts.System.Name };
        if (string.IsNullOrEmpty(name))
        {
            return report with { Accounts = [.. accounts.Own.Select(static account => account.Name)] };
        }

        var found = accounts.Own.FirstOrDefault(account => account.Name == name) ?? throw new MonitoringQueryException($"Account {name} does not exist");
        return report with { AccountDetail = Describe(found) };
    }

    private AccountReport Describe(Account account)
    {
        var tree = account.Router.Tree.GetStatistics();
        return new AccountReport
        {
            AccountName = account.Name,
            UpdateTime = GoFormat.Time(settings.Now.LoadTime ?? identity.Start.Utc),
            IsSystem = account == accounts.System ? true : null,
            ClientConnections = account.ClientCount,
            LeafnodeConnections = account.LeafCount,
            Subscriptions = tree.Count,
            Exports = account.Options?.Exports is [_, ..] exports ? [.. exports.Select(ExportReport.Of)] : null,
            Imports = account.Options?.Imports is [_, ..] imports ? [.. imports.Select(ImportReport.Of)] : null,
            SublistStats = new SublistReport(tree),
            JetstreamEnabled = settings.Options.JetStream.IsEnabled && account.HasJetStream,
            Limits = account.Options?.Limits,
            Storage = account.Options?.Storage,
        };
    }
}

/// <summary>The content of <c>/accountz</c>.</summary>
internal sealed record AccountzReport
{
    public required string ServerId { get; init; }
    public required string Now { get; init; }
    public required string SystemAccount { get; init; }
    public IReadOnlyList<string>? Accounts { get; init; }
    public AccountReport? AccountDetail { get; init; }
}
