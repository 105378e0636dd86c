namespace Bayou.Gateway.Settings;

/// <summary>One of the tenants in <c>accounts { }</c>. Its users are among those of <see cref="GatewayOptions.Users"/>.</summary>
public sealed record AccountOptions
{
    /// <summary>The account's name. Must not contain a space, since it is sent to other servers in a space-separated list.</summary>
    public required string Name { get; init; }

    /// <summary>Limits for the account's clients on this server (<c>limits</c>).</summary>
    public AccountLimits Limits { get; init; } = new();

    /// <summary>
    /// Limits for what the account stores in the whole cluster (<c>jetstream</c>): one entry for all streams, or one per number of replicas. With an empty list
    /// the account may store nothing. With null, the default, it has no JetStream, and its NATS Streaming channels have no such limits.
    /// </summary>
    public IReadOnlyList<StorageLimits>? Storage { get; init; }

    /// <summary>Subjects that other accounts may use.</summary>
    public IReadOnlyList<ExportOptions> Exports { get; init; } = [];

    /// <summary>Subjects that this account imports from other accounts.</summary>
    public IReadOnlyList<ImportOptions> Imports { get; init; } = [];

    /// <summary>Mappings that redirect published messages to other subjects.</summary>
    public IReadOnlyList<MappingOptions> Mappings { get; init; } = [];

    /// <summary>Where the paths of messages with a sampled <c>traceparent</c> header are reported (<c>msg_trace</c>); null, the default, for nowhere.</summary>
    public TraceOptions? Trace { get; init; }
}

/// <summary>Traces of an account's messages that do not name a destination themselves.</summary>
/// <param name="Destination">Subject of the events.</param>
/// <param name="Sampling">Percentage of these messages that are traced.</param>
public sealed record TraceOptions(string Destination, int Sampling = 100);

/// <summary>Subjects of an account that others may import (<c>exports</c>).</summary>
public sealed record ExportOptions
{
    /// <summary>A subject or pattern.</summary>
    public string Subject { get; init; } = "";

    /// <summary>True for a service, to which importers send requests; false for a stream, whose messages importers receive.</summary>
    public bool IsService { get; init; }

    /// <summary>Accounts that may import the subject; empty for all.</summary>
    public IReadOnlyList<string> Accounts { get; init; } = [];

    /// <summary>Position of the subject token, counted from 1, that must be the importer's name; 0 for none.</summary>
    public int AccountTokenPosition { get; init; }

    /// <summary>Whether a request may have several replies, ended by an empty one. Default false: one reply.</summary>
    public bool HasManyResponses { get; init; }

    /// <summary>How long a reply may take after the request, or after the previous reply. Default 2 minutes.</summary>
    public TimeSpan Threshold { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>Where and how often the service's latency is reported to the exporting account; null, the default, for no reports.</summary>
    public LatencyOptions? Latency { get; init; }

    /// <summary>Whether the trace of an importer's request shows the clients of the service. Default false.</summary>
    public bool AllowsTrace { get; init; }
}

/// <summary>Subjects of another account that an account uses (<c>imports</c>).</summary>
public sealed record ImportOptions
{
    /// <summary>True for a service, to which this account sends requests; false for a stream, whose messages it receives.</summary>
    public bool IsService { get; init; }

    /// <summary>The exporting account.</summary>
    public string Account { get; init; } = "";

    /// <summary>The subject or pattern in the exporting account.</summary>
    public string Subject { get; init; } = "";

    /// <summary>
    /// The subject in the importing account; empty to keep the exporter's. Its wildcards correspond to the exporter's in order, or are referred to by number,
    /// as in <c>$2.$1</c>.
    /// </summary>
    public string To { get; init; } = "";

    /// <summary>Whether the service is told which client sent a request, rather than only the account.</summary>
    public bool IsShared { get; init; }

    /// <summary>Whether the trace of an exporter's message shows the clients that get it by this stream. Default false.</summary>
    public bool AllowsTrace { get; init; }

    /// <summary>The subject or pattern in the importing account.</summary>
    internal string LocalSubject => To.Length == 0 ? Subject : To;

    /// <summary>
    /// Unique among the imports of an account: from each exporter, a local subject may name only one service, and a stream may be imported once.
    /// </summary>
    internal (bool IsService, string Exporter, string Subject) Key => (IsService, Account, IsService ? LocalSubject : Subject);
}

/// <summary>Measurements of how long the answers of an exported service take (<c>latency</c>).</summary>
/// <param name="Subject">Subject in the exporting account on which each measurement is published.</param>
/// <param name="Sampling">Percentage of the requests that are measured. Requests with tracing headers are always measured.</param>
public sealed record LatencyOptions(string Subject, int Sampling = LatencyOptions.All)
{
    internal const int All = 100;
}

/// <summary>Redirects the messages that an account's clients publish to a subject (<c>mappings</c>).</summary>
/// <param name="Source">The subject or pattern.</param>
/// <param name="Destinations">
/// The weighted destinations. Messages that no destination takes keep their subject, unless the source itself is a destination: then they are dropped.
/// </param>
public sealed record MappingOptions(string Source, IReadOnlyList<MappingDestination> Destinations);

/// <summary>One destination of a mapping.</summary>
/// <param name="Subject">The new subject, which may refer to the source's wildcards: <c>$1</c>, <c>{{partition(8,1)}}</c>.</param>
/// <param name="Weight">Percentage of the messages that go to this destination.</param>
/// <param name="Cluster">The cluster whose servers use this destination; null for all clusters without destinations of their own.</param>
public sealed record MappingDestination(string Subject, int Weight = 100, string? Cluster = null);
