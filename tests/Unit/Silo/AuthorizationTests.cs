using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration;
using Xunit;
using static Bayou.Unit.Silo.Loading;

namespace Bayou.Unit.Silo;

/// <summary><c>authorization { users, default_permissions }</c>: values and errors.</summary>
[Trait("Features", "F4")]
public sealed class AuthorizationTests
{
    [Fact]
    public void Users_HaveTheirPermissions()
    {
        const string Text =
            """
            authorization {
              default_permissions { publish: "d.>" }
              users = [
                { user: ann, password: secret, permissions {} }
                { username: bob, pass: $2a$04$abc, permission: { pub: [ a, "b.*" ], sub: { allow: "c g", deny: [ d, e ] }, allow_responses: true } }
                { user: eve, authorization: { import: x, export: y, publish_allow_responses: { max_msgs: 5, ttl: "3s" } } }
                { user: jim, pass: j, allowed_connection_types: [ STANDARD, MQTT ] }
              ]
            }
            """;
        var gateway = Options(Text).Gateway;

        Assert.Equal((null, null), (gateway.User, gateway.AuthToken));
        Assert.True(gateway.IsLoginRequired);
        Assert.Equal(
            [
                "ann:secret pub[] -[] sub[] -[]",
                "bob:$2a$04$abc pub[a b.*] -[] sub[c g] -[d e] resp 1 00:02:00",
                "eve: pub[x] -[] sub[y] -[] resp 5 00:00:03",
                "jim:j pub[d.>] -[] sub[] -[]",
            ],
            gateway.Users.Select(Describe));
    }

    [Fact]
    public void AccountWithAnEmptyListOfUsers_HasNone() =>
        Assert.Equal("b", Assert.Single(Options("accounts { A { users: [] }, B { users: [ { user: b, password: b } ] } }").Gateway.Users).Name);

    [Theory]
    [InlineData("allow_responses: false", "")]
    [InlineData("allow_responses: {}", "resp 1 00:02:00")]
    [InlineData("allow_responses: { max: 0, expires: '0s' }", "resp 1 00:02:00")]
    [InlineData("allow_responses: { max_messages: -1, expiration: '-1s' }", "resp -1 -00:00:01")]
    [InlineData("allow_responses: { max_responses: 99999999999 }", "resp 2147483647 00:02:00")]
    [InlineData("PUBLISH: x, Allow_Responses: { MAX: 3 }", "resp 3 00:02:00")]
    public void Responses_AreReadUnderEveryName(string permissions, string expected)
    {
        var user = Assert.Single(Options($"authorization {{ users: [ {{ user: a, permissions: {{ {permissions} }} }} ] }}").Gateway.Users);
        Assert.EndsWith(expected, Describe(user), StringComparison.Ordinal);
        Assert.Equal(expected.Length > 0, user.Permissions.Responses is not null);
    }

    [Theory]
    [InlineData("users: a", 17, "users must be a list of blocks, one for each user, not a string")]
    [InlineData("users: [ ]", 17, "users is an empty list: add a user, or remove the key to let everybody connect")]
    [InlineData("users: [ a ]", 17, "users must be a list of blocks, one for each user, and has a string")]
    [InlineData("users: [ { password: a } ]", 28, "a user needs a key user or nkey")]
    [InlineData("users: [ { user: '' } ]", 28, "a user needs a key user or nkey")]
    [InlineData("users: [ { user: a }, { user: a } ]", 17, "user \"a\" is defined twice")]
    [InlineData("users: [ { user: a, foo: 1 } ]", 37, "unknown field \"foo\"")]
    [InlineData("users: [ { user: a, allowed_connection_types: [ FOO ] } ]", 37,
        "allowed_connection_types must be among STANDARD, WEBSOCKET, LEAFNODE, LEAFNODE_WS, MQTT and MQTT_WS, not \"FOO\"")]
    [InlineData("users: [ { user: a, permissions: 5 } ]", 37, "permissions must be a block in braces, not a number")]
    [InlineData("users: [ { user: a, permissions: { foo: 1 } } ]", 52, "unknown field \"foo\"")]
    [InlineData("users: [ { user: a, permissions: { publish: 5 } } ]", 52, "publish must be a subject or a list of subjects, not 5")]
    [InlineData("users: [ { user: a, permissions: { publish: { foo: x } } } ]", 63, "unknown field \"foo\"")]
    [InlineData("users: [ { user: a, permissions: { publish: { allow: {} } } } ]", 63,
        "allow must be a subject or a list of subjects, not a block")]
    [InlineData("users: [ { user: a, permissions: { publish: \"a..b\" } } ]", 52, "publish has an invalid subject: \"a..b\"")]
    [InlineData("users: [ { user: a, permissions: { subscribe: \"a b c\" } } ]", 52, "subscribe has an invalid subject: \"a b c\"")]
    [InlineData("users: [ { user: a, permissions: { subscribe: { deny: [ b, \" a\" ] } } } ]", 65, "deny has an invalid subject: \" a\"")]
    [InlineData("users: [ { user: a, permissions: { allow_responses: 5 } } ]", 52,
        "allow_responses must be true, false or a block with max and expires, not 5")]
    [InlineData("users: [ { user: a, permissions: { allow_responses: { expires: abc } } } ]", 71,
        "expires must be a duration such as \"1h30m\" or \"500ms\", not \"abc\"")]
    [InlineData("user: a, password: b, permissions: { publish: x }", 39,
        "permissions has no effect without users: it is for those of the list that have no permissions of their own")]
    public void Mistake_IsNamedWithItsPlace(string authorization, int column, string message) =>
        Assert.Equal($"bayou: bayou.conf:1:{column}: {message}", Assert.Single(Errors(LoadText($"authorization {{ {authorization} }}"))));

    [Theory]
    [InlineData("user: a, password: b", "authorization can have user or users, not both")]
    [InlineData("token: a", "authorization can have token or users, not both")]
    public void UsersBesideAnotherKind_AreRefused(string other, string message) =>
        Assert.Equal($"bayou: bayou.conf:1:1: {message}", Assert.Single(Errors(LoadText($"authorization {{ {other}, users: [ {{ user: a }} ] }}"))));

    [Theory]
    [InlineData("publish: 'a q'", "publish permission \"a q\" matches no subject: only subscribe permissions can name a queue group")]
    [InlineData("subscribe: []", "subscribe is an empty list, which allows every subject")]
    [InlineData("publish: { allow: [] }", "allow is an empty list, which allows every subject")]
    public void WhatMeansLessThanItLooks_IsWarnedOf(string permissions, string warning)
    {
        var result = LoadText($"authorization {{ users: [ {{ user: a, permissions: {{ {permissions} }} }} ] }}");
        Valid(result);
        Assert.EndsWith(warning, Assert.Single(result.Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--user app --pass x", "ann:a pub[p] -[] sub[] -[]", "bob:b pub[] -[] sub[] -[]", "app:x pub[] -[] sub[] -[]")]
    [InlineData("--user ann --pass x", "bob:b pub[] -[] sub[] -[]", "ann:x pub[p] -[] sub[] -[]")]
    [InlineData("--user ann", "bob:b pub[] -[] sub[] -[]", "ann:a pub[p] -[] sub[] -[]")]
    [InlineData("--pass x", "ann:a pub[p] -[] sub[] -[]", "bob:b pub[] -[] sub[] -[]")]
    public void UserOfTheCommandLine_ComesBesideThoseOfTheFile(string arguments, params string[] users)
    {
        const string File = "authorization { users: [ { user: ann, password: a, permissions { publish: p } }, { user: bob, password: b } ] }";
        var gateway = Options(File, arguments.Split(' ')).Gateway;
        Assert.Equal(users, gateway.Users.Select(Describe));
        Assert.Equal((null, null, null), (gateway.User, gateway.Password, gateway.AuthToken));
    }

    [Fact]
    public void TokenOfTheCommandLine_ComesBesideTheUsersOfTheFile()
    {
        var gateway = Options("authorization { users: [ { user: ann, password: a } ] }", "--auth", "t").Gateway;
        Assert.Equal(("t", "ann"), (gateway.AuthToken, Assert.Single(gateway.Users).Name));
    }

    [Fact]
    public void PasswordBesideUsers_IsAVariable() => Assert.Equal(
        ["ann:secret pub[] -[] sub[] -[]"],
        Options("authorization { PASS: secret, users: [ { user: ann, password: $PASS } ] }").Gateway.Users.Select(Describe));

    [Theory]
    [InlineData("authorization { users: [ { user: ann, password: a } ] }", "not present as user or nkey in authorization block or account configuration")]
    [InlineData("authorization { user: eve, password: a }", "present, but users/nkeys are not defined")]
    public void GuestWhoIsNoUser_IsRefused(string users, string reason) =>
        Assert.Equal($"bayou: bayou.conf:1:1: no_auth_user: \"eve\" {reason}", Assert.Single(Errors(LoadText($"no_auth_user: eve\n{users}"))));

    [Fact]
    public void Guest_MayHaveAnEmptyPassword()
    {
        const string Users = "{ A: { users: [ { user: guest, password: '' } ] } }";
        Options($"no_auth_user: guest, accounts: {Users}");
        Assert.EndsWith("password of user \"guest\" is empty", Assert.Single(Errors(LoadText($"accounts: {Users}"))), StringComparison.Ordinal);
    }

    [Fact]
    public void UserForOtherKindsOfConnections_CannotLogIn()
    {
        var result = LoadText("authorization { users: [ { user: a, allowed_connection_types: [ IN_PROCESS ] } ] }");
        var user = Assert.Single(Valid(result).Gateway.Users);
        Assert.Equal((false, false), (user.MayConnectPlainly, user.MayUseWebSocket));
        Assert.EndsWith("has only IN_PROCESS: the user cannot log in here",
            Assert.Single(result.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void Callout_IsReadUnderEveryName()
    {
        const string Text =
            """
            accounts { AUTH { users [ { user: auth, password: p } ] }, SHOP {} }
            authorization { auth_hook {
              issuer: ABJHLOVMPA4CI6R5KLNGOB4GSLNIY7IOUPAJC4YFNDLQVIOBYQGUWVLA, acc: AUTH, users: [ auth ], allowed_accounts: [ SHOP ]
              key: XAB3NANV3M6N7AHSQP2U5FRWKKUT7EG2ZXXABV4XVXYQRJGM4S2CZGHT
            } }
            """;
        var callout = Options(Text).Gateway.Callout!;
        Assert.Equal(("ABJH", "AUTH", "XAB3"), (callout.Issuer[..4], callout.Account, callout.EncryptionKey![..4]));
        Assert.Equal(["auth", "SHOP"], [.. callout.AuthUsers, .. callout.AllowedAccounts]);
    }

    [Theory]
    [InlineData("issuer: SHOP, auth_users: [ a ]", "issuer must be the public key of an account: it begins with A")]
    [InlineData("issuer: $KEY, auth_users: [ a ], xkey: $KEY", "xkey must be a public curve key: it begins with X")]
    [InlineData("auth_users: [ a ]", "auth_callout needs an issuer: the public key that signs the users")]
    [InlineData("issuer: $KEY", "auth_callout needs auth_users: those as which the service logs in")]
    [InlineData("issuer: $KEY, auth_users: [ a ], allowed_accounts: [ SHOP ]", "allowed_accounts must be some of the accounts, not \"SHOP\"")]
    [InlineData("foo: 1, issuer: $KEY, auth_users: [ a ]", "unknown field \"foo\"")]
    public void MistakeInACallout_IsNamed(string callout, string message)
    {
        callout = callout.Replace("$KEY", "ABJHLOVMPA4CI6R5KLNGOB4GSLNIY7IOUPAJC4YFNDLQVIOBYQGUWVLA", StringComparison.Ordinal);
        var result = LoadText($"authorization {{ auth_callout {{ {callout} }}, user: a, password: b }}");
        Assert.EndsWith(message, Assert.Single(Errors(result)), StringComparison.Ordinal);
    }

    [Fact]
    public void CalloutWithAnUnknownAccountAndUser_IsWarnedOf()
    {
        var result = LoadText(
            "authorization { auth_callout { issuer: ABJHLOVMPA4CI6R5KLNGOB4GSLNIY7IOUPAJC4YFNDLQVIOBYQGUWVLA, account: AUTH, auth_users: [ auth ] } }");
        Valid(result);
        Assert.Equal(2, result.Warnings.Count);
        Assert.EndsWith("auth_callout lets nobody in: there is no account \"AUTH\"", result.Warnings[0], StringComparison.Ordinal);
        Assert.EndsWith("auth_users has \"auth\", who is no user of authorization or accounts", result.Warnings[1], StringComparison.Ordinal);
    }

    [Fact]
    public void OneUserAndAToken_TakeEachOthersPlace()
    {
        Assert.Equal((null, "t"), Shape(Options("authorization { user: a, password: b }", "--auth", "t")));
        Assert.Equal(("a", null), Shape(Options("authorization { token: t }", "--user", "a", "--pass", "b")));
    }

    [Fact]
    public void ListInALaterLayer_ReplacesWhatWasThere()
    {
        var environment = With((ConfFile, "authorization { token: t }")).AndVariables(
            ("BAYOU__AUTHORIZATION__USERS__0__USER", "first"),
            ("BAYOU__AUTHORIZATION__USERS__0__PERMISSIONS__PUBLISH", "a,b"),
            ("BAYOU__AUTHORIZATION__USERS__1__USER", "second"));
        var gateway = Valid(ServerConfiguration.Load(["-c", ConfFile], environment)).Gateway;
        Assert.Equal(["first: pub[a b] -[] sub[] -[]", "second: pub[] -[] sub[] -[]"], gateway.Users.Select(Describe));
        Assert.Null(gateway.AuthToken);
    }

    [Fact]
    public void Administration_NeedsAUserWithoutRestrictions()
    {
        const string Restricted = "authorization { users: [ { user: a, permissions: { publish: x } } ] }\n";
        const string Both = "authorization { users: [ { user: a, permissions: { publish: x } }, { user: b, password: c } ] }\n";
        Assert.EndsWith(
            "remote_admin needs an administrator: a user without restrictions in authorization.users",
            Assert.Single(Errors(LoadText(Restricted + "bayou { remote_admin: true }"))),
            StringComparison.Ordinal);
        Assert.EndsWith(
            "a dashboard on 0.0.0.0 needs an administrator: a user without restrictions in authorization.users",
            Assert.Single(Errors(LoadText(Restricted + "bayou { dashboard: '0.0.0.0:8223' }"))),
            StringComparison.Ordinal);
        Options(Both + "bayou { remote_admin: true, dashboard: '0.0.0.0:8223' }");
    }

    private static (string? User, string? Token) Shape(ServerOptions options) => (options.Gateway.User, options.Gateway.AuthToken);

    private static string Describe(GatewayUser user)
    {
        var permissions = user.Permissions;
        var responses = permissions.Responses is { } responding ? $" resp {responding.MaxMessages} {responding.Expires}" : "";
        return $"{user.Name}:{user.Password} pub{Describe(permissions.Publish)} sub{Describe(permissions.Subscribe)}{responses}";
    }

    private static string Describe(SubjectPermissions subjects) => $"[{string.Join(' ', subjects.Allow)}] -[{string.Join(' ', subjects.Deny)}]";
}
