using System.Globalization;
using System.Net;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Configuration.Schema;
using Bayou.Records;

namespace Bayou.Hosting.Reloading;

/// <summary>Result of reloading a configuration. It is all or nothing: one change that needs a restart blocks the others.</summary>
/// <param name="Options">The new options; null if the reload is refused.</param>
/// <param name="Changes">The changes in nats-server's wording, without secrets.</param>
/// <param name="Refusal">Why it is refused; null where it is not.</param>
internal sealed record ReloadPlan(ServerOptions? Options, IReadOnlyList<string> Changes, string? Refusal)
{
    private const string Users = "Gateway.Users";
    private const string Callout = "Gateway.Callout";
    private static readonly string[] UserNames =
        ["Gateway.User", "Gateway.WebSocket.User", "Gateway.Mqtt.User", "Gateway.Cluster.User", "Cluster.User", "Gateway.SuperCluster.User"];
    private const string ClientTls = "Gateway.Tls";
    private const string RoutePermissions = "Gateway.Cluster.Permissions";

    /// <summary>Property paths of the TLS blocks.</summary>
    private static readonly string[] TlsBlocks =
    [
        "Gateway.Tls.", "Gateway.WebSocket.Tls.", "Gateway.Mqtt.Tls.", "Gateway.Cluster.Tls.", "Cluster.Tls.", "Gateway.Leaves.Tls.", "Gateway.DashboardTls.",
        "Gateway.SuperCluster.Tls.",
    ];

    /// <summary>Properties that can change while the server runs, with their names in the log. Everything else takes a restart.</summary>
    private static readonly Dictionary<string, string> Reloadable = Schema.SelectMany(static option => option.ReloadedProperties)
        .DistinctBy(static property => property.Path)
        .ToDictionary(static property => property.Path, static property => property.ShownAs, StringComparer.Ordinal);

    private static readonly HashSet<string> Hidden = [.. UserNames, .. Schema.SelectMany(static option => option.SecretProperties)];

    private static IEnumerable<IOptionName> Schema => ((IOptionNames)RootSchema.Root).All;

    /// <summary>The setting for which the server has to restart itself; null if the changes apply to the running one.</summary>
    public string? RestartReason { get; init; }

    /// <summary>Compares the options loaded last with the new ones.</summary>
    public static ReloadPlan Of(ServerOptions old, ServerOptions @new)
    {
        // A server that has had leaves stays ready for them when their block is removed.
        if (old.Gateway.Leaves.IsUsed)
        {
            @new = @new with { Gateway = @new.Gateway with { Leaves = @new.Gateway.Leaves with { IsUsed = true } } };
        }

        List<OptionDifference> differences = [.. OptionDifference.Between(old, @new)];
        string? restartReason = null;
        foreach (var difference in differences)
        {
            var reason = FindRestartReason(difference.Name, old, @new);
            if (reason is null && NameInLog(difference.Name) is null && !IsReloadableTls(difference.Name))
            {
                return new ReloadPlan(null, [], Refuse(difference, old, @new));
            }

            restartReason ??= reason;
        }

        if (restartReason is not null)
        {
            return old is { Streaming.Store: StoreKind.Memory, Role: ServerRole.Server }
                ? new ReloadPlan(null, [], $"config reload not supported for {restartReason}: the restart would empty the memory store")
                : new ReloadPlan(@new, [], null) { RestartReason = restartReason };
        }

        // Unchanged users keep their objects, so that their clients are left alone.
        var options = differences.Exists(static difference => difference.Name == Users)
            ? @new
            : @new with { Gateway = @new.Gateway with { Users = old.Gateway.Users } };
        if (!differences.Exists(static difference => difference.Name.StartsWith(Callout, StringComparison.Ordinal)))
        {
            options = options with { Gateway = options.Gateway with { Callout = old.Gateway.Callout } };
        }

        // Routes are closed only for permissions that have changed.
        if (options.Gateway.Cluster is { } cluster && !differences.Exists(static one => one.Name.StartsWith(RoutePermissions, StringComparison.Ordinal)))
        {
            options = options with { Gateway = options.Gateway with { Cluster = cluster with { Permissions = old.Gateway.Cluster!.Permissions } } };
        }

        // A remote that has not changed keeps its object, and with it its connection.
        var leaves = options.Gateway.Leaves;
        var remotes = leaves.Remotes.Select(now => old.Gateway.Leaves.Remotes.FirstOrDefault(before => !OptionDifference.Between(before, now).Any()) ?? now);
        options = leaves.Remotes.Count == 0 ? options : options with { Gateway = options.Gateway with { Leaves = leaves with { Remotes = [.. remotes] } } };
        var changes = differences.Where(static difference => !IsReloadableTls(difference.Name) && difference.Name != ClientTls).Select(Describe);

        // TLS always counts as changed: files of the same name may hold new certificates.
        if ((options.Gateway.Tls ?? old.Gateway.Tls) is not null)
        {
            changes = changes.Append(options.Gateway.Tls is null ? "tls = disabled" : "tls = enabled");
        }

        if (options.Gateway.WebSocket.Tls is not null)
        {
            changes = changes.Append("websocket tls = enabled");
        }

        if (options.Gateway.Mqtt.Tls is not null)
        {
            changes = changes.Append("mqtt tls = enabled");
        }

        if (options.Gateway.Cluster?.Tls is not null)
        {
            changes = changes.Append("cluster tls = enabled");
        }

        return new ReloadPlan(options, [.. changes.Distinct(StringComparer.Ordinal)], null);
    }

    /// <summary>
    /// Names the setting behind a difference that nats-server takes in a reload, but that decides which parts a Bayou server is made of; null for any other.
    /// A reload cannot take a server out of its JetStream cluster.
    /// </summary>
    private static string? FindRestartReason(string name, ServerOptions old, ServerOptions @new)
    {
        var (before, now) = (old.Gateway.Operator, @new.Gateway.Operator);
        return name switch
        {
            "Cluster.Tls" or "Gateway.Cluster.Tls" => "cluster.tls",

            // Existing connections without TLS would stay unencrypted.
            "Cluster.Tls.Mode" or "Gateway.Cluster.Tls.Mode" when old.Cluster.Tls is { Mode: ClusterTlsMode.Accept } => "cluster.tls.mode",
            _ when name.StartsWith("Gateway.Leaves.", StringComparison.Ordinal) && !old.Gateway.Leaves.IsUsed => "leafnodes",
            _ when name.StartsWith("Gateway.SuperCluster.", StringComparison.Ordinal)
                && old.Gateway.SuperCluster.IsUsed != @new.Gateway.SuperCluster.IsUsed => "gateway",
            _ when name.StartsWith("Gateway.Operator.", StringComparison.Ordinal) && name.Split('.')[2] is "Directory" or "IsCache" or "HasResolver" or "Url"
                && (before.Url is null || now.Url is null) && before.IsUsed && now.IsUsed => "resolver",
            _ when old.Gateway.JetStream.IsEnabled != @new.Gateway.JetStream.IsEnabled
                && (name.StartsWith("Gateway.JetStream.", StringComparison.Ordinal) || (name == "Peers" && old.Peers is null && @new.Peers!.ByRoutes)
                    || (name == "Streaming.Directory" && old.Gateway.JetStream.StoreDirectory != @new.Gateway.JetStream.StoreDirectory)) => "jetstream",
            _ => null,
        };
    }

    /// <summary>The name of a property that can change, by itself or as a part of one that can; null for any other.</summary>
    private static string? NameInLog(string path) =>
        Reloadable.GetValueOrDefault(path) ?? (path.LastIndexOf('.') is > 0 and var dot ? NameInLog(path[..dot]) : null);

    private static bool IsReloadableTls(string name) =>
        Array.Exists(TlsBlocks, block => name.StartsWith(block, StringComparison.Ordinal) && Reloadable.ContainsKey(name[block.Length..]));

    private static string Describe(OptionDifference difference) =>
        IsShown(difference) ? $"{NameInLog(difference.Name)} = {Format(difference.New)}" : NameInLog(difference.Name)!;

    private static string Refuse(OptionDifference difference, ServerOptions old, ServerOptions @new)
    {
        var (name, isOwn) = difference switch
        {
            // No key of their own gives a server peers by its routes.
            { Name: "Peers" } when old.Role != @new.Role => SettingKeys.Find(nameof(old.Role)),
            { Name: "Peers", Old: PeerOptions { ByRoutes: true } } => ("jetstream: a member of a cluster cannot turn it off", false),
            _ => SettingKeys.Find(difference.Name),
        };
        var values = isOwn && IsShown(difference) ? $": old={Format(difference.Old)}, new={Format(difference.New)}" : "";
        return $"config reload not supported for {name}{values}";
    }

    private static bool IsShown(OptionDifference difference) =>
        !Hidden.Contains(difference.Name) && IsPlain(difference.Old) && IsPlain(difference.New);

    /// <summary>Whether a value is simple enough to log. Lists and records may hold passwords.</summary>
    private static bool IsPlain(object? value) => value is null or string or ValueType or IPAddress or EndPoint;

    private static string Format(object? value) => value switch
    {
        null => "",
        bool isOn => isOn ? "true" : "false",
        TimeSpan duration => GoDuration.Format(duration),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture) ?? "",
    };
}
