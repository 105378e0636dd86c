using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>Permissions and limits of a user: its own, or those of a signing key for all users that it signs.</summary>
internal record RightsClaims : PermissionClaims
{
    /// <summary>Networks that the user may connect from, such as <c>10.0.0.0/8</c>; empty for all.</summary>
    [JsonConverter(typeof(NetworkListConverter))]
    public IReadOnlyList<string> Src { get; set; } = [];

    /// <summary>Times of the day at which the user may be connected; empty for all.</summary>
    public IReadOnlyList<TimeClaims> Times { get; set; } = [];

    /// <summary>Time zone of <see cref="Times"/>; empty for that of the server.</summary>
    public string TimesLocation { get; set; } = "";

    public long Subs { get; set; }

    public long Data { get; set; }

    public long Payload { get; set; }

    /// <summary>Whether the JWT is enough to log in, without a signature.</summary>
    public bool BearerToken { get; set; }

    public bool ProxyRequired { get; set; }

    public IReadOnlyList<string> AllowedConnectionTypes { get; set; } = [];

    /// <summary>Whether no permission or limit is set. This is required of a user whose signing key has a template.</summary>
    public bool AreEmpty => !HavePermissions && Src.Count == 0 && Times.Count == 0 && TimesLocation.Length == 0 && (Subs, Data, Payload) == (0, 0, 0)
        && !BearerToken && !ProxyRequired && AllowedConnectionTypes.Count == 0;

    /// <summary>A copy in which an omitted limit means no limit. That rule applies everywhere except in the JWT that a client itself presents.</summary>
    public RightsClaims WithOpenLimits() => this with { Subs = Subs == 0 ? -1 : Subs, Payload = Payload == 0 ? -1 : Payload };

    /// <summary>Limits of one connection; null for none.</summary>
    public AccountLimits? ToLimits() => this is { Subs: < 0, Payload: < 0 } ? null
        : new AccountLimits { MaxSubscriptions = AccountClaims.LimitOf(Subs), MaxPayloadBytes = AccountClaims.LimitOf(Payload) };
}

/// <summary>A user's permissions: where it may publish, what it may subscribe to, and how it may reply.</summary>
internal record PermissionClaims
{
    public SubjectClaims Pub { get; set; } = new();

    public SubjectClaims Sub { get; set; } = new();

    public ResponseClaims? Resp { get; set; }

    public bool HavePermissions => Pub.Allow.Count + Pub.Deny.Count + Sub.Allow.Count + Sub.Deny.Count > 0 || Resp is not null;

    /// <summary>Whether all subjects are valid. A subscribe entry may be followed by the name of a queue group.</summary>
    public bool AreValid => Pub.Allow.Concat(Pub.Deny).All(static subject => SubjectRules.IsValid(Encoding.UTF8.GetBytes(subject)))
        && Sub.Allow.Concat(Sub.Deny).All(IsSubscription);

    public UserPermissions ToPermissions() => new()
    {
        Publish = new SubjectPermissions { Allow = Pub.Allow, Deny = Pub.Deny },
        Subscribe = new SubjectPermissions { Allow = Sub.Allow, Deny = Sub.Deny },
        Responses = Resp?.ToPermission(),
    };

    private static bool IsSubscription(string text) =>
        text.Split(' ') is { Length: 1 or 2 } words && Array.TrueForAll(words, static word => SubjectRules.IsValid(Encoding.UTF8.GetBytes(word)));
}

internal sealed record SubjectClaims
{
    public IReadOnlyList<string> Allow { get; set; } = [];

    public IReadOnlyList<string> Deny { get; set; } = [];
}

/// <summary>Permission to reply to requests; 0 stands for the default, and less for no limit.</summary>
/// <param name="Max">Replies per request.</param>
/// <param name="Ttl">How long a reply is allowed, in nanoseconds.</param>
internal sealed record ResponseClaims(long Max = 0, long Ttl = 0)
{
    public ResponsePermission ToPermission()
    {
        var usual = new ResponsePermission();
        return new ResponsePermission
        {
            MaxMessages = Max == 0 ? usual.MaxMessages : int.CreateSaturating(Max),
            Expires = Ttl == 0 ? usual.Expires : Ttl < 0 ? Timeout.InfiniteTimeSpan : TimeSpan.FromMicroseconds(Ttl / 1000),
        };
    }
}

/// <summary>A daily time range, with times such as <c>15:04:05</c>. It may run past midnight.</summary>
internal sealed record TimeClaims(string Start = "", string End = "");

/// <summary>Reads networks from a JSON array or from a comma-separated string.</summary>
internal sealed class NetworkListConverter : JsonConverter<IReadOnlyList<string>>
{
    public override IReadOnlyList<string> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.TokenType == JsonTokenType.String
            ? reader.GetString()!.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            : JsonSerializer.Deserialize(ref reader, JwtJson.ToRead<string[]>()) ?? [];

    public override void Write(Utf8JsonWriter writer, IReadOnlyList<string> value, JsonSerializerOptions options) => throw new NotSupportedException();
}
