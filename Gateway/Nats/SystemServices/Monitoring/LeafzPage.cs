using System.Text;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Records.Jobs;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary><c>/leafz</c>: the leaf connections, with <c>?subs=1</c> the interest of their other ends, with <c>?acc=name</c> those of one account.</summary>
internal sealed class LeafzPage(ServerIdentity identity, TimeProvider time, StandingJobs jobs, LeafServer? server = null)
{
    public LeafzReport Build(IQueryCollection query)
    {
        var (withSubjects, account, now) = (query.GetBool("subs"), query["acc"].ToString(), Moment.Now(time));
        LeafReport[] leaves =
        [
            .. (server?.Registry.Open ?? []).Where(leaf => account.Length == 0 || leaf.Account.Name == account).OrderBy(static leaf => leaf.Id.Value)
                .Select(leaf => LeafReport.Of(leaf, now, withSubjects) with { ForwardError = HubConnections.FindProblem(leaf, jobs) }),
        ];
        AbsentRemote[] absent =
        [
            .. (server?.Dialers ?? []).Where(dialer => account.Length == 0 || dialer.Remote.Account == account)
                .Select(static dialer => dialer.Problem is { } problem ? new AbsentRemote(dialer.Remote.Account, dialer.Remote.ToString(), problem) : null)
                .OfType<AbsentRemote>(),
        ];
        return new LeafzReport(identity.Id, GoFormat.Time(now.Utc), leaves.Length, leaves, absent.Length > 0 ? absent : null);
    }
}

/// <summary>The content of <c>/leafz</c>. nats-server does not show the remotes that are disconnected.</summary>
internal sealed record LeafzReport(string ServerId, string Now, int Leafnodes, IReadOnlyList<LeafReport> Leafs, IReadOnlyList<AbsentRemote>? Disconnected);

/// <summary>A remote that is not connected, with the reason.</summary>
internal sealed record AbsentRemote(string Account, string Urls, string Error);

/// <summary>One connection in <c>/leafz</c>. The properties from <see cref="Cluster"/> on are Bayou's own.</summary>
internal sealed record LeafReport
{
    public ulong Id { get; init; }

    public required string Name { get; init; }

    /// <summary>Whether this server is the spoke.</summary>
    public bool IsSpoke { get; init; }

    public bool? IsIsolated { get; init; }

    public required string Account { get; init; }

    public required string Ip { get; init; }

    public int Port { get; init; }

    public required string Rtt { get; init; }

    public long InMsgs { get; init; }

    public long OutMsgs { get; init; }

    public long InBytes { get; init; }

    public long OutBytes { get; init; }

    public int Subscriptions { get; init; }

    public IReadOnlyList<string>? SubscriptionsList { get; init; }

    public required string Compression { get; init; }

    public string? Cluster { get; init; }

    public string? Domain { get; init; }

    public required string Uptime { get; init; }

    public long PendingSize { get; init; }

    public long DroppedMsgs { get; init; }

    public long? ForwardedMsgs { get; init; }

    public string? ForwardError { get; init; }

    public static LeafReport Of(LeafConnection leaf, Moment now, bool withSubjects)
    {
        var (totals, address) = (ConnectionTotals.Of(leaf), leaf.RemoteEndPoint?.Address);
        return new LeafReport
        {
            Id = leaf.Id.Value,
            Name = leaf.Terms.ServerName,
            IsSpoke = leaf.IsHub,
            IsIsolated = leaf.IsIsolated ? true : null,
            Account = leaf.Account.Name,
            Ip = (address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address)?.ToString() ?? "",
            Port = leaf.RemoteEndPoint?.Port ?? 0,
            Rtt = GoFormat.Duration(leaf.Statistics.RoundTripTime),
            InMsgs = totals.InMessageCount,
            OutMsgs = totals.OutMessageCount,
            InBytes = totals.InBytes,
            OutBytes = totals.OutBytes,
            Subscriptions = leaf.Subscriptions.Count,
            SubscriptionsList = withSubjects ? [.. leaf.Subscriptions.Snapshot().Select(static one => Encoding.UTF8.GetString(one.Subject))] : null,
            Compression = LeafHandshake.NameOf(
                leaf.Compressor is null ? LeafCompression.Off : leaf.Compressor.Compresses ? LeafCompression.Always : LeafCompression.Uncompressed),
            Cluster = leaf.Terms.Cluster is [_, ..] cluster ? cluster : null,
            Domain = leaf.Terms.Domain is [_, ..] domain ? domain : null,
            Uptime = GoFormat.Uptime(now - leaf.Statistics.Start),
            PendingSize = leaf.PendingBytes,
            DroppedMsgs = leaf.DroppedCount,
            ForwardedMsgs = leaf.Remote?.Forward is null ? null : leaf.ForwardedCount,
        };
    }
}

/// <summary>The settings for leaves in <c>/varz</c>; <c>{}</c> where there are none.</summary>
internal sealed record VarzLeaf
{
    public string? Host { get; init; }

    public int? Port { get; init; }

    public double? AuthTimeout { get; init; }

    public double? TlsTimeout { get; init; }

    public bool? TlsRequired { get; init; }

    public bool? TlsVerify { get; init; }

    public IReadOnlyList<VarzRemote>? Remotes { get; init; }

    public static VarzLeaf Of(LeafOptions options, int? port) => new()
    {
        Host = port is null ? null : options.Host.ToString(),
        Port = port,
        AuthTimeout = port is null ? null : options.AuthTimeout.TotalSeconds,
        TlsTimeout = port is null ? null : (options.Tls ?? new TlsOptions()).Timeout.TotalSeconds,
        TlsRequired = options.Tls is null ? null : true,
        TlsVerify = options.Tls is { AsksForCertificate: true } ? true : null,
        Remotes = options.Remotes.Count > 0 ? [.. options.Remotes.Select(VarzRemote.Of)] : null,
    };
}

internal sealed record VarzRemote(string LocalAccount, IReadOnlyList<string> Urls, VarzDenied? Deny)
{
    public static VarzRemote Of(LeafRemote remote) => new(
        remote.Account,
        [.. remote.Urls.Select(static url => url.Server.Address)],
        remote.DeniedExports.Count + remote.DeniedImports.Count > 0 ? new VarzDenied(remote.DeniedExports, remote.DeniedImports) : null);
}

internal sealed record VarzDenied(IReadOnlyList<string> Exports, IReadOnlyList<string> Imports);
