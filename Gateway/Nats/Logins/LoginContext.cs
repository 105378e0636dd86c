using System.Globalization;
using System.Net;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Logins;

/// <summary>How, from where and when a client logs in, to be checked against the user's restrictions.</summary>
/// <param name="Client">The client, of which only the type of connection counts.</param>
/// <param name="Address">Address of the client; null if it is unknown.</param>
/// <param name="Now">The time in seconds since 1970.</param>
internal readonly record struct LoginContext(ConnectOptions Client, IPAddress? Address, long Now)
{
    private string ConnectionType => Client.IsLeaf ? (Client.IsWebSocket ? "LEAFNODE_WS" : "LEAFNODE")
        : Client.MqttClient is null ? (Client.IsWebSocket ? "WEBSOCKET" : "STANDARD")
        : (Client.IsWebSocket ? "MQTT_WS" : "MQTT");

    /// <summary>Checks the user's connection types, networks and times; returns the refusal, or null if the login is allowed.</summary>
    /// <param name="user">The user.</param>
    /// <param name="rights">Rights of the user.</param>
    /// <param name="accountEnd">When the user's account expires; 0 for never.</param>
    /// <param name="end">When the login expires; null for never.</param>
    public RefusedAttempt? Check(Jwt<UserClaims> user, RightsClaims rights, long accountEnd, out LoginEnd? end)
    {
        end = null;
        var types = rights.AllowedConnectionTypes;
        if (types.Count > 0 && !types.Contains(ConnectionType, StringComparer.OrdinalIgnoreCase))
        {
            return new RefusedAttempt("Connection type not allowed");
        }

        if (rights.Src.Count > 0 && !(Address is { } address && rights.Src.Any(network => IsIn(network, address))))
        {
            return new RefusedAttempt($"Bad src Ip {Address}");
        }

        return CheckTime(user, rights, accountEnd, out end);
    }

    private RefusedAttempt? CheckTime(Jwt<UserClaims> user, RightsClaims rights, long accountEnd, out LoginEnd? end)
    {
        end = null;
        if (user.CheckTime(Now) is { } problem)
        {
            return new RefusedAttempt($"User JWT no longer valid: {problem}", ProtocolError.UserAuthenticationExpired);
        }

        var userEnd = user.Expires > 0 ? user.Expires : long.MaxValue;
        if (rights.Times.Count > 0)
        {
            if (DailyTimes.FindEnd(rights.Times, rights.TimesLocation, Now) is not { } closing)
            {
                return new RefusedAttempt("Outside connect times", ProtocolError.UserAuthenticationExpired);
            }

            userEnd = Math.Min(userEnd, closing);
        }

        accountEnd = accountEnd > 0 ? accountEnd : long.MaxValue;
        end = Math.Min(userEnd, accountEnd) == long.MaxValue ? null
            : userEnd <= accountEnd ? new LoginEnd(userEnd, ProtocolError.UserAuthenticationExpired)
            : new LoginEnd(accountEnd, ProtocolError.AccountAuthenticationExpired);
        return null;
    }

    /// <summary>Whether an address is in a network such as <c>10.0.0.0/8</c>.</summary>
    private static bool IsIn(string network, IPAddress address)
    {
        if (network.Split('/') is not [var start, var bits] || !IPAddress.TryParse(start, out var first)
            || !int.TryParse(bits, NumberStyles.None, CultureInfo.InvariantCulture, out var length))
        {
            return false;
        }

        if (first.IsIPv4MappedToIPv6 && length >= 96)
        {
            (first, length) = (first.MapToIPv4(), length - 96);
        }

        var (expected, actual) = (first.GetAddressBytes(), (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).GetAddressBytes());
        return expected.Length == actual.Length && length <= expected.Length * 8
            && Enumerable.Range(0, length).All(bit => ((expected[bit / 8] ^ actual[bit / 8]) & (0x80 >> (bit % 8))) == 0);
    }
}
