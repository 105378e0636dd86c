using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Sessions;

/// <summary>State of a client id while its session is open, or has <see cref="Leftovers"/>.</summary>
[GenerateSerializer, Alias("Bayou.SessionState")]
public sealed class SessionState
{
    /// <summary>The name of the state in its storage.</summary>
    public const string Name = "session";

    /// <summary>Grows from one session of a client id to the next.</summary>
    [Id(0)] public ulong Epoch { get; set; }

    [Id(1)] public bool IsOpen { get; set; }

    [Id(2)] public string HeartbeatInbox { get; set; } = string.Empty;

    [Id(3)] public string ConnIdHex { get; set; } = string.Empty;

    [Id(4)] public int Protocol { get; set; }

    [Id(5)] public int PingInterval { get; set; }

    [Id(6)] public int PingMaxOut { get; set; }

    /// <summary>Channels on which the session has, or had, subscriptions.</summary>
    [Id(7)] public HashSet<string> Channels { get; set; } = [];

    /// <summary>For an imported session: maps the ack subjects that the other server gave the client to the ack inboxes that replace them here.</summary>
    [Id(8)] public Dictionary<string, string> AckInboxes { get; set; } = [];

    /// <summary>The name or key that its client logged in with; empty for none, and where a session was imported.</summary>
    [Id(9)] public string User { get; set; } = string.Empty;

    /// <summary>The session's wildcard subscriptions, by ack secret.</summary>
    [Id(10)] public Dictionary<ulong, WildcardSubscription> Wildcards { get; set; } = [];

    /// <summary>Channels that may not have heard of the end of an earlier session, each with the epoch of the last such session.</summary>
    [Id(11)] public Dictionary<string, ulong> Leftovers { get; set; } = [];

    /// <summary>The cluster whose channels have the session's subscriptions. Set only in a database, which outlives the data directories.</summary>
    [Id(12)]
    public Guid? Cluster { get; set; }

    [JsonIgnore]
    public ConnId ConnId => new(ConnIdHex);
}
