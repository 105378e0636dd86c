using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Accounts;

/// <summary>An account with drawn limits, permissions and mappings, and a neighbour that imports a service of it. No other workload uses the two.</summary>
internal sealed class Tenant
{
    public const int MostStreams = 3;
    public const int MostConsumers = 2;
    public const int MostPending = 50;
    public const int MostSubscriptions = 8;
    public const int MostConnections = 14;
    public const int MostConnectionsOfUser = 2;
    public const int MostPayload = 4096;
    public const int MostStreamBytes = 16 << 20;
    public const int MostMemoryStreamBytes = 1 << 20;

    public Tenant(Site site, Random random)
    {
        (Site, MostAnswers) = (site, random.Next(1, 4));
        (Rate, RateOfUser) = ((random.Next(30, 50), 60_000), (random.Next(8, 15), 15_000));
        Account.Owner.Entry!["permissions"] = new JsonObject();
        Member = Account.AddUser("tenant-member");
        Slow = Account.AddUser("tenant-slow", []);
        Slow.Entry!["limits"] = LimitsOf(RateOfUser, MostConnectionsOfUser);
        Service = Account.AddUser("tenant-service", new JsonObject { ["allow_responses"] = Responses() });
        Account.Settings.Merge(new JsonObject
        {
            ["limits"] = LimitsOf(Rate, MostConnections).Merge(new JsonObject { ["max_subscriptions"] = MostSubscriptions, ["max_payload"] = MostPayload }),
            ["jetstream"] = new JsonObject
            {
                ["max_streams"] = MostStreams,
                ["max_consumers"] = MostConsumers,
                ["max_ack_pending"] = MostPending,
                ["max_bytes_required"] = true,
                ["disk_max_stream_bytes"] = MostStreamBytes,
                ["mem_max_stream_bytes"] = MostMemoryStreamBytes,

                // Above the limits for one stream, so that a request can break either alone.
                ["max_file"] = MostStreamBytes + (MostStreamBytes / 8),
                ["max_mem"] = MostMemoryStreamBytes + (MostMemoryStreamBytes / 2),
            },
            ["default_permissions"] = new JsonObject
            {
                ["publish"] = new JsonObject { ["allow"] = new JsonArray("tenant.>"), ["deny"] = new JsonArray("tenant.denied") },
                ["subscribe"] = new JsonObject { ["allow"] = new JsonArray("_INBOX.>", "help.>"), ["deny"] = new JsonArray("help.hidden") },
                ["allow_responses"] = Responses(),
            },
            ["mappings"] = new JsonObject { ["former.*"] = Destinations(random.Next(1, 100)) },
            ["exports"] = new JsonArray(new JsonObject
            {
                ["service"] = "desk.*",
                ["account_token_position"] = 2,
                ["threshold"] = "5s",
                ["latency"] = new JsonObject { ["sampling"] = 100, ["subject"] = "latency" },
            }),
        });
        Neighbour.Settings.List("imports").Add(
            new JsonObject { ["service"] = new JsonObject { ["account"] = Account.Name, ["subject"] = $"desk.{Neighbour}" }, ["share"] = true });
    }

    public static TimeSpan TimeToAnswer { get; } = TimeSpan.FromSeconds(2);

    public Site Site { get; }

    public Account Account { get; } = new("TENANT");

    public Account Neighbour { get; } = new("NEIGHBOUR");

    /// <summary>A user with the default permissions.</summary>
    public Login Member { get; }

    /// <summary>A user with limits of its own.</summary>
    public Login Slow { get; }

    /// <summary>A user that may publish nothing but answers.</summary>
    public Login Service { get; }

    public int MostAnswers { get; }

    /// <summary>The account's limits for a second.</summary>
    public (int Messages, int Bytes) Rate { get; }

    public (int Messages, int Bytes) RateOfUser { get; }

    private static JsonObject LimitsOf((int Messages, int Bytes) rate, int connections) =>
        new() { ["max_messages_per_second"] = rate.Messages, ["max_bytes_per_second"] = rate.Bytes, ["max_connections"] = connections };

    private JsonObject Responses() => new() { ["max"] = MostAnswers, ["expires"] = $"{TimeToAnswer.Seconds}s" };

    /// <summary>All lead into the stream, but that of a cluster which no world has.</summary>
    private static JsonArray Destinations(int weight) =>
    [
        new JsonObject { ["destination"] = "tenant.left.$1", ["weight"] = weight },
        new JsonObject { ["destination"] = "tenant.right.{{wildcard(1)}}", ["weight"] = 100 - weight },
        new JsonObject { ["destination"] = "astray.$1", ["weight"] = 100, ["cluster"] = "north" },
    ];
}
