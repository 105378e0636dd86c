using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>One connection in <c>/connz</c>.</summary>
internal sealed record ConnectionReport
{
    public ulong Cid { get; init; }
    public string Kind { get; init; } = "Client";
    public required string Type { get; init; }
    public required string Ip { get; init; }
    public int Port { get; init; }
    public required string Start { get; init; }
    public required string LastActivity { get; init; }
    public string? Stop { get; init; }
    public string? Reason { get; init; }
    public required string Rtt { get; init; }
    public required string Uptime { get; init; }
    public required string Idle { get; init; }
    public long PendingBytes { get; init; }
    public long InMsgs { get; init; }
    public long OutMsgs { get; init; }
    public long InBytes { get; init; }
    public long OutBytes { get; init; }
    public int Subscriptions { get; init; }
    public string? Name { get; init; }
    public string? Lang { get; init; }
    public string? Version { get; init; }
    public string? TlsVersion { get; init; }
    public string? TlsCipherSuite { get; init; }
    public bool? TlsFirst { get; init; }
    public string? AuthorizedUser { get; init; }
    public string? Account { get; init; }
    public string? IssuerKey { get; init; }
    public string? NameTag => Account;
    public IReadOnlyList<string>? Tags { get; init; }
    public string? MqttClient { get; init; }
    public long? MqttPending { get; init; }
    public UserLimitsReport? UserLimits { get; init; }
    public string? Slowed { get; init; }
    public IReadOnlyList<string>? SubscriptionsList { get; init; }
    public IReadOnlyList<SubscriptionReport>? SubscriptionsListDetail { get; init; }

    public static ConnectionReport Of(ConnectionView view, Moment now, bool withAuth) => new()
    {
        Cid = view.Id.Value,
        Type = view.Options.ClientType,
        MqttClient = NullIfEmpty(view.Options.MqttClient),
        MqttPending = view.DialectPendingCount,
        UserLimits = view.Seat is { Limits: var limits } seat
            ? new(seat.ConnectionCount, limits.MaxConnections, limits.MaxMessagesPerSecond, limits.MaxBytesPerSecond)
            : null,
        Slowed = view.Statistics.SlowedFor > TimeSpan.Zero ? GoFormat.Duration(view.Statistics.SlowedFor) : null,
        Ip = view.RemoteEndPoint?.Address.ToString() ?? "",
        Port = view.RemoteEndPoint?.Port ?? 0,
        Start = GoFormat.Time(view.Statistics.Start.Utc),
        LastActivity = GoFormat.Time(view.LastActivity.Utc),
        Stop = view.Reason is null ? null : GoFormat.Time(view.EndOr(now).Utc),
        Reason = view.Reason is { } reason ? ClosedReasons.Text(reason) : null,
        Rtt = GoFormat.Duration(view.Statistics.RoundTripTime),
        Uptime = GoFormat.Uptime(view.UptimeAt(now)),
        Idle = GoFormat.Uptime(view.IdleAt(now)),
        PendingBytes = view.PendingBytes,
        InMsgs = view.Totals.InMessageCount,
        OutMsgs = view.Totals.OutMessageCount,
        InBytes = view.Totals.InBytes,
        OutBytes = view.Totals.OutBytes,
        Subscriptions = view.SubscriptionCount,
        Name = NullIfEmpty(view.Options.Name),
        Lang = NullIfEmpty(view.Options.Language),
        Version = NullIfEmpty(view.Options.Version),
        TlsVersion = view.Encryption?.VersionText,
        TlsCipherSuite = view.Encryption?.CipherSuite?.ToString(),
        TlsFirst = view.Encryption is { IsFirst: true } ? true : null,
        AuthorizedUser = withAuth ? NullIfEmpty(view.Options.Login) : null,
        Account = withAuth ? view.Account : null,
        IssuerKey = withAuth ? view.Options.Labels?.Issuer : null,
        Tags = withAuth && view.Options.Labels?.Tags is [_, ..] tags ? tags : null,
    };

    private static string? NullIfEmpty(string? text) => string.IsNullOrEmpty(text) ? null : text;
}

/// <summary>The limits that a connection shares with the others of its user, and how many connections these are.</summary>
internal sealed record UserLimitsReport(int Connections, int? MaxConnections, long? MaxMessagesPerSecond, long? MaxBytesPerSecond);
