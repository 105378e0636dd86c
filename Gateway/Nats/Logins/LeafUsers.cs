using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Logins;

/// <summary>The users that leaf nodes log in as: those of <c>leafnodes.authorization</c>, or else those of clients, by whichever means.</summary>
internal static class LeafUsers
{
    public static Authenticator CreateAuthenticator(GatewayOptions options, OperatorAccounts? accounts, IReadOnlySet<string> usersWithCertificates)
    {
        var leaves = options.Leaves;
        if (leaves.Users.Count > 0)
        {
            return new(new GatewayOptions
            {
                Users = leaves.Users,
                Tls = leaves.Tls,
                TrustedProxies = options.TrustedProxies,
                IsProxyRequired = leaves.IsProxyRequired,
            });
        }

        var ofLeaves = options with
        {
            Users = [.. options.Users.Select(static user => user with { MayConnectPlainly = user.MayBeLeaf, MayUseWebSocket = user.MayBeLeafOverWebSocket })],
            Tls = leaves.Tls,
            IsProxyRequired = options.IsProxyRequired || leaves.IsProxyRequired,
        };
        return new(ofLeaves, accounts, usersWithCertificates)
        {
            OpenLogin = LoginAttempt.OfAnybody with { Account = leaves.Account },
        };
    }
}
