using System.Globalization;
using Bayou.Gateway.Settings;
using NATS.NKeys;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>Content of a user's JWT.</summary>
internal sealed record UserClaims : RightsClaims, IClaims
{
    public static string Kind => "user";

    public static PrefixByte Issuer => PrefixByte.Account;

    /// <summary>The user's account, if one of its signing keys signed the JWT; empty if the account's own key did.</summary>
    public string IssuerAccount { get; set; } = "";

    public IReadOnlyList<string> Tags { get; set; } = [];

    public string Type { get; set; } = "";

    public int Version { get; set; }

    /// <summary>Adds the limits for which a JWT has no field, from tags such as <c>bayou.max_connections:10</c>. Returns what is wrong, or null.</summary>
    public string? AddLimits(ref AccountLimits? limits)
    {
        foreach (var tag in Tags.Where(static tag => tag?.StartsWith("bayou.max_", StringComparison.OrdinalIgnoreCase) == true))
        {
            var parts = tag.ToLowerInvariant().Split(':', 2);
            _ = long.TryParse(parts[^1], NumberStyles.None, CultureInfo.InvariantCulture, out var number);
            var known = limits ?? new AccountLimits();
            limits = (parts[0], number) switch
            {
                ("bayou.max_connections", > 0) => known with { MaxConnections = (int)Math.Min(number, int.MaxValue) },
                ("bayou.max_messages_per_second", > 0) => known with { MaxMessagesPerSecond = number },
                ("bayou.max_bytes_per_second", > 0) => known with { MaxBytesPerSecond = number },
                _ => null,
            };
            if (limits is null)
            {
                return "User JWT has a wrong tag: limits are bayou.max_connections, bayou.max_messages_per_second and bayou.max_bytes_per_second, each with "
                    + "a colon and a positive number";
            }
        }

        return null;
    }
}
