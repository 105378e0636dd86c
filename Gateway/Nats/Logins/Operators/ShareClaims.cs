using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Gateway.Settings;
using NATS.NKeys;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>Subjects that an account lets others import.</summary>
internal sealed record ExportClaims
{
    public string Subject { get; set; } = "";

    /// <summary><c>stream</c> or <c>service</c>.</summary>
    public string Type { get; set; } = "";

    /// <summary>Whether an importer needs an <see cref="ActivationClaims">activation</see>.</summary>
    public bool TokenReq { get; set; }

    /// <summary>Revoked activations.</summary>
    public RevocationClaims Revocations { get; set; } = [];

    public string ResponseType { get; set; } = "";

    /// <summary>Time for an answer in nanoseconds; 0 for the default.</summary>
    public long ResponseThreshold { get; set; }

    public int AccountTokenPosition { get; set; }

    /// <summary>Where the service's latency is reported; null for no reports.</summary>
    public LatencyClaims? ServiceLatency { get; set; }

    public bool AllowTrace { get; set; }

    /// <param name="accounts">Accounts that may import the export; empty for all.</param>
    public ExportOptions ToOptions(IReadOnlyList<string> accounts) => new()
    {
        Subject = Subject,
        IsService = Type == ShareKind.Service,
        Accounts = accounts,
        AccountTokenPosition = AccountTokenPosition,
        HasManyResponses = ResponseType is "Stream" or "Chunked",
        Threshold = ResponseThreshold == 0 ? new ExportOptions().Threshold : TimeSpan.FromMicroseconds(ResponseThreshold / 1000),
        Latency = ServiceLatency is { Results.Length: > 0 } latency ? new LatencyOptions(latency.Results, latency.Percentage) : null,
        AllowsTrace = AllowTrace,
    };
}

/// <summary>Latency tracking of a service.</summary>
internal sealed record LatencyClaims
{
    /// <summary>Percentage of the requests to measure, or <c>headers</c> to measure only requests with tracing headers.</summary>
    public JsonElement Sampling { get; set; }

    /// <summary>Subject on which the measurements are published.</summary>
    public string Results { get; set; } = "";

    public int Percentage => Sampling.ValueKind == JsonValueKind.Number && Sampling.TryGetInt32(out var percentage) ? Math.Clamp(percentage, 0, 100) : 0;
}

/// <summary>Subjects of another account that an account uses.</summary>
internal sealed record ImportClaims
{
    public string Subject { get; set; } = "";

    public string Account { get; set; } = "";

    /// <summary>The JWT of the activation, if the exporter requires one.</summary>
    public string Token { get; set; } = "";

    /// <summary>
    /// The older form of renaming. For a stream it is a prefix; for a service it is the exporter's subject, and <see cref="Subject"/> is local.
    /// </summary>
    public string To { get; set; } = "";

    /// <summary>The subject in the importing account; empty to keep the exporter's.</summary>
    public string LocalSubject { get; set; } = "";

    public string Type { get; set; } = "";

    public bool Share { get; set; }

    public bool AllowTrace { get; set; }

    public ImportOptions ToOptions()
    {
        var isService = Type == ShareKind.Service;
        var import = new ImportOptions
        {
            IsService = isService, Account = Account, Subject = Subject, To = LocalSubject, IsShared = Share, AllowsTrace = AllowTrace,
        };
        return (To, isService) switch
        {
            ("", _) => import,
            (_, true) => import with { Subject = To, To = Subject },
            _ => import with { To = $"{To.TrimEnd('.')}.{Subject}" },
        };
    }
}

/// <summary>Content of a JWT by which an account lets another one import something.</summary>
internal sealed record ActivationClaims : IClaims
{
    public static string Kind => "activation";

    public static PrefixByte Issuer => PrefixByte.Account;

    public string Subject { get; set; } = "";

    /// <summary><c>stream</c> or <c>service</c>.</summary>
    [JsonPropertyName("kind")]
    public string ImportType { get; set; } = "";

    public string IssuerAccount { get; set; } = "";

    public string Type { get; set; } = "";

    public int Version { get; set; }
}

/// <summary>Kinds of exports and imports.</summary>
internal static class ShareKind
{
    public const string Stream = "stream";
    public const string Service = "service";
}
