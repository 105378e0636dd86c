using Bayou.Gateway.Settings;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>One account in <c>/accountz</c>.</summary>
internal sealed record AccountReport
{
    public required string AccountName { get; init; }
    public string NameTag => AccountName;
    public required string UpdateTime { get; init; }
    public bool? IsSystem { get; init; }
    public bool Expired { get; init; }
    public bool Complete { get; init; } = true;
    public bool JetstreamEnabled { get; init; }
    public int LeafnodeConnections { get; init; }
    public int ClientConnections { get; init; }
    public int Subscriptions { get; init; }
    public IReadOnlyList<ExportReport>? Exports { get; init; }
    public IReadOnlyList<ImportReport>? Imports { get; init; }
    public required SublistReport SublistStats { get; init; }

    /// <summary>Limits for the clients of the account, which nats-server does not show.</summary>
    public AccountLimits? Limits { get; init; }

    /// <summary>Limits for what the account stores.</summary>
    public IReadOnlyList<StorageLimits>? Storage { get; init; }
}

internal sealed record ExportReport(string Subject, string Type, IReadOnlyList<string>? ApprovedAccounts)
{
    public static ExportReport Of(ExportOptions export) =>
        new(export.Subject, export.IsService ? "service" : "stream", export.Accounts.Count > 0 ? export.Accounts : null);
}

internal sealed record ImportReport(string Subject, string Account, string LocalSubject, string Type, bool Share)
{
    public static ImportReport Of(ImportOptions import) =>
        new(import.Subject, import.Account, import.To.Length > 0 ? import.To : import.Subject, import.IsService ? "service" : "stream", import.IsShared);
}
