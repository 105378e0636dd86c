namespace Bayou.Gateway.Accounts;

/// <summary>One of the tenants in <c>accounts { }</c>. Its users are among those of <see cref="GatewayOptions.Users"/>.</summary>
public sealed record AccountOptions
{
    /// <summary>Its name. It holds no blank, since other servers are told it in a list of words.</summary>
    public required string Name { get; init; }

    /// <summary>Limits for its clients on this server (<c>limits</c>).</summary>
    public AccountLimits Limits { get; init; } = new();

    /// <summary>
    /// Limits for what it stores in the whole cluster (<c>jetstream</c>): one for all of its streams, or one for each number of replicas. Without any it may
    /// store nothing. Null, the default: it has no JetStream, and channels of NATS Streaming without such limits.
    /// </summary>
    public IReadOnlyList<StorageLimits>? Storage { get; init; }

    /// <summary>Subjects that other accounts may use.</summary>
    public IReadOnlyList<ExportOptions> Exports { get; init; } = [];

    /// <summary>Subjects of other accounts that it uses.</summary>
    public IReadOnlyList<ImportOptions> Imports { get; init; } = [];

    /// <summary>Other subjects for what its clients publish.</summary>
    public IReadOnlyList<MappingOptions> Mappings { get; init; } = [];
}

/// <summary>Subjects of an account that others may import (<c>exports</c>).</summary>
public sealed record ExportOptions
{
    /// <summary>A subject or pattern.</summary>
    public string Subject { get; init; } = "";

    /// <summary>Whether others send requests there; otherwise they hear what is published.</summary>
    public bool IsService { get; init; }

    /// <summary>Accounts that may import it; empty for everybody.</summary>
    public IReadOnlyList<string> Accounts { get; init; } = [];

    /// <summary>The token of the subject, from 1, that must be the importer's name; 0 for none.</summary>
    public int AccountTokenPosition { get; init; }

    /// <summary>Whether a request may have several answers, the last one of which is empty. Default false: one.</summary>
    public bool HasManyResponses { get; init; }

    /// <summary>How long after the request, or the answer before, an answer may come. Default 2 minutes.</summary>
    public TimeSpan Threshold { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>Whether its account is told how long answers take, and where; null, the default, for no.</summary>
    public LatencyOptions? Latency { get; init; }
}

/// <summary>Subjects of another account that an account uses (<c>imports</c>).</summary>
public sealed record ImportOptions
{
    /// <summary>Whether requests are sent there; otherwise it is heard what is published.</summary>
    public bool IsService { get; init; }

    /// <summary>Whose subjects they are.</summary>
    public string Account { get; init; } = "";

    /// <summary>The subject or pattern there.</summary>
    public string Subject { get; init; } = "";

    /// <summary>
    /// Subject in this account; empty for the same. Its wildcards stand for those there in their order, or are named with their number, as in <c>$2.$1</c>.
    /// </summary>
    public string To { get; init; } = "";

    /// <summary>Whether a service is told who sent a request, rather than the account alone.</summary>
    public bool IsShared { get; init; }

    /// <summary>The subject or pattern here.</summary>
    internal string LocalSubject => To.Length == 0 ? Subject : To;
}

/// <summary>Measurements of how long the answers of an exported service take (<c>latency</c>).</summary>
/// <param name="Subject">Subject of the exporting account on which each is published.</param>
/// <param name="Sampling">Percentage of the requests that are measured. Those whose headers say that they are traced are measured in any case.</param>
public sealed record LatencyOptions(string Subject, int Sampling = LatencyOptions.All)
{
    internal const int All = 100;
}

/// <summary>Where the messages go that clients of an account publish to a subject (<c>mappings</c>).</summary>
/// <param name="Source">The subject or pattern.</param>
/// <param name="Destinations">
/// Where to. Messages that these do not take stay where they are, unless the source itself is among them: then they are lost.
/// </param>
public sealed record MappingOptions(string Source, IReadOnlyList<MappingDestination> Destinations);

/// <summary>One of several subjects for the same messages.</summary>
/// <param name="Subject">The subject, in which what wildcards stand for has its places: <c>$1</c>, <c>{{partition(8,1)}}</c>.</param>
/// <param name="Weight">Of a hundred messages, how many it takes.</param>
/// <param name="Cluster">The cluster whose servers go by it; null for all that have none of their own.</param>
public sealed record MappingDestination(string Subject, int Weight = 100, string? Cluster = null);
