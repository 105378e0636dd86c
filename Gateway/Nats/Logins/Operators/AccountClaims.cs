using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Gateway.Settings;
using NATS.NKeys;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>Content of an account's JWT.</summary>
internal sealed record AccountClaims : IClaims
{
    public static string Kind => "account";

    public static PrefixByte Issuer => PrefixByte.Operator;

    public IReadOnlyList<ImportClaims> Imports { get; set; } = [];

    public IReadOnlyList<ExportClaims> Exports { get; set; } = [];

    public LimitClaims Limits { get; set; } = new();

    public IReadOnlyList<SigningKeyClaims> SigningKeys { get; set; } = [];

    /// <summary>Whether the account's own key signs nothing, which its operator can also demand.</summary>
    public bool StrictSigningKeyUsage { get; set; }

    /// <summary>Revoked users, each with a time in seconds since 1970. A user's JWTs issued at or before that time are invalid.</summary>
    public RevocationClaims Revocations { get; set; } = [];

    /// <summary>Permissions of users that have none of their own.</summary>
    public PermissionClaims DefaultPermissions { get; set; } = new();

    public Dictionary<string, IReadOnlyList<DestinationClaims>?> Mappings { get; set; } = [];

    public CalloutClaims Authorization { get; set; } = new();

    public TraceClaims? Trace { get; set; }

    public IReadOnlyList<string> Tags { get; set; } = [];

    public string Type { get; set; } = "";

    public int Version { get; set; }

    public AccountLimits ToLimits() => new()
    {
        MaxConnections = LimitOf(Limits.Conn),
        MaxLeaves = LimitOf(Limits.Leaf),
        MaxSubscriptions = LimitOf(Limits.Subs),
        MaxPayloadBytes = LimitOf(Limits.Payload),
    };

    /// <summary>The account's storage limits. If none of them allows any storage, the account has no JetStream.</summary>
    public IReadOnlyList<StorageLimits> ToStorage()
    {
        if (Limits is { AllowStorage: true, TieredLimits.Count: 0 })
        {
            return [Limits.ToLimits(replicas: 0)];
        }

        return
        [
            .. Limits.TieredLimits.Where(static tier => tier.Value is { AllowStorage: true })
                .Select(static tier => (Replicas: ReplicasOf(tier.Key), Limits: tier.Value!))
                .Where(static tier => tier.Replicas > 0)
                .Select(static tier => tier.Limits.ToLimits(tier.Replicas)),
        ];
    }

    public IEnumerable<MappingOptions> ToMappings() => Mappings.Select(static one => new MappingOptions(
        one.Key, [.. (one.Value ?? []).Select(static to => new MappingDestination(to.Subject, to.Weight == 0 ? 100 : to.Weight, to.Cluster))]));

    /// <summary>Converts a JWT limit, in which -1 means no limit. An omitted limit is 0, and allows nothing.</summary>
    public static int? LimitOf(long value) => value < 0 ? null : (int)Math.Min(value, int.MaxValue);

    /// <summary>Replicas in the name of a tier, <c>R3</c>; 0 for any other name.</summary>
    private static int ReplicasOf(string tier) =>
        tier is ['R', .. var number] && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var replicas) ? replicas : 0;
}

/// <summary>In place of <see cref="AccountClaims"/> that cannot be read, to learn who has issued the JWT, and when.</summary>
internal sealed record UnreadAccountClaims : IClaims
{
    public static string Kind => AccountClaims.Kind;

    public static PrefixByte Issuer => AccountClaims.Issuer;

    public string Type { get; set; } = "";

    public int Version { get; set; }
}

/// <summary>Limits for streams: those of the account, or of the streams with one number of replicas.</summary>
internal record StorageClaims
{
    public long MemStorage { get; set; }
    public long DiskStorage { get; set; }
    public long Streams { get; set; }
    public long Consumer { get; set; }
    public long MaxAckPending { get; set; }
    public long MemMaxStreamBytes { get; set; }
    public long DiskMaxStreamBytes { get; set; }
    public bool MaxBytesRequired { get; set; }

    public bool AllowStorage => MemStorage != 0 || DiskStorage != 0;

    /// <summary>Converts the claims to limits. For memory and disk storage 0 allows nothing; for the other limits 0 means no limit.</summary>
    public StorageLimits ToLimits(int replicas) => new()
    {
        Replicas = replicas,
        MaxMemoryBytes = MemStorage < 0 ? null : MemStorage,
        MaxFileBytes = DiskStorage < 0 ? null : DiskStorage,
        MaxStreams = Streams > 0 ? AccountClaims.LimitOf(Streams) : null,
        MaxConsumers = Consumer > 0 ? AccountClaims.LimitOf(Consumer) : null,
        MaxAckPending = MaxAckPending > 0 ? AccountClaims.LimitOf(MaxAckPending) : null,
        MaxMemoryStreamBytes = MemMaxStreamBytes > 0 ? MemMaxStreamBytes : null,
        MaxFileStreamBytes = DiskMaxStreamBytes > 0 ? DiskMaxStreamBytes : null,
        NeedsMaxBytes = MaxBytesRequired,
    };
}

/// <summary>Limits that the operator has set for an account.</summary>
internal sealed record LimitClaims : StorageClaims
{
    public long Subs { get; set; }
    public long Payload { get; set; }
    public long Conn { get; set; }

    public long Leaf { get; set; }
    public long Imports { get; set; }
    public long Exports { get; set; }

    /// <summary>Whether the account may export subjects with wildcards.</summary>
    public bool Wildcards { get; set; }

    public bool DisallowBearer { get; set; }

    /// <summary>Limits for streams by number of replicas, such as <c>R3</c>, used in place of the account-wide limits.</summary>
    public IReadOnlyDictionary<string, StorageClaims?> TieredLimits { get; set; } = new Dictionary<string, StorageClaims?>();
}

internal sealed record DestinationClaims
{
    public string Subject { get; set; } = "";
    public int Weight { get; set; }
    public string? Cluster { get; set; }
}

/// <summary>Where an account's sampled messages are traced to; a sampling of 0 means all.</summary>
internal sealed record TraceClaims(string Dest = "", int Sampling = 0);

/// <summary>A service that decides in the server's place who may log in (auth callout). It is enabled if it has auth users.</summary>
internal sealed record CalloutClaims
{
    private const string Any = "*";

    /// <summary>Users that bypass the service.</summary>
    public IReadOnlyList<string> AuthUsers { get; set; } = [];

    /// <summary>Other accounts to which the service may admit clients; <c>*</c> for all.</summary>
    public IReadOnlyList<string> AllowedAccounts { get; set; } = [];

    /// <summary>Public key for which requests are encrypted; empty for unencrypted requests.</summary>
    public string Xkey { get; set; } = "";

    public bool Allow(string account) => AllowedAccounts is [Any] || AllowedAccounts.Contains(account);
}

/// <summary>A key that signs in the name of an account.</summary>
/// <param name="Key">The public key.</param>
/// <param name="Template">Rights of all users that the key signs; null if each user has its own.</param>
[JsonConverter(typeof(SigningKeyConverter))]
internal sealed record SigningKeyClaims(string Key, RightsClaims? Template);

/// <summary>Reads a signing key: a plain string, or an object if the key has a template.</summary>
internal sealed class SigningKeyConverter : JsonConverter<SigningKeyClaims>
{
    public override SigningKeyClaims Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        if (reader.TokenType == JsonTokenType.String)
        {
            return new SigningKeyClaims(reader.GetString()!, null);
        }

        return JsonSerializer.Deserialize(ref reader, JwtJson.ToRead<Scope>()) is { Kind: "user_scope" } scope
            ? new SigningKeyClaims(scope.Key, scope.Template)
            : throw new JsonException("unknown signing key scope");
    }

    public override void Write(Utf8JsonWriter writer, SigningKeyClaims value, JsonSerializerOptions options) => throw new NotSupportedException();

    internal sealed record Scope
    {
        public string Kind { get; set; } = "";
        public string Key { get; set; } = "";
        public RightsClaims Template { get; set; } = new();
    }
}

/// <summary>Revoked keys, each with the issue time up to which its JWTs are revoked.</summary>
internal sealed class RevocationClaims : Dictionary<string, long>
{
    private const string Everybody = "*";

    /// <summary>Whether a JWT that was issued for a key at the given time is revoked.</summary>
    public bool Include(string key, long issuedAt) =>
        (TryGetValue(key, out var last) && last >= issuedAt) || (TryGetValue(Everybody, out last) && last >= issuedAt);
}
