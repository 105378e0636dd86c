using System.Net;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Xunit;

namespace Bayou.Unit.Gateway.SystemServices.Callouts;

/// <summary>Configured users and accounts beside a service that decides about logins.</summary>
public sealed class CalloutUsersTests
{
    private const string Issuer = "A";
    private const long Now = 1_000_000;

    private static readonly GatewayOptions Options = new()
    {
        Accounts = [new AccountOptions { Name = "AUTH" }, new AccountOptions { Name = "SHOP" }, new AccountOptions { Name = "OFFICE" }],
        Users =
        [
            new GatewayUser { Name = "auth", Password = "a", Account = "AUTH" },
            new GatewayUser { Name = "shop", Password = "s", Account = "SHOP" },
            new GatewayUser { Name = "office", Password = "o", Account = "OFFICE" },
        ],
        Callout = new CalloutOptions { Issuer = Issuer, Account = "AUTH", AuthUsers = ["auth"] },
    };

    [Theory]
    [InlineData("auth", "a", false)]
    [InlineData("auth", "wrong", false)]
    [InlineData("shop", "s", true)]
    [InlineData("office", "o", true)]
    [InlineData("eve", "e", true)]
    [InlineData(null, null, true)]
    public void Service_IsAskedAboutAllButItself(string? user, string? password, bool isAsked) =>
        Assert.Equal(isAsked, Ask(Options, user, password) is not null);

    [Theory]
    [InlineData("shop", "s", true)]
    [InlineData("office", "o", false)]
    [InlineData("office", "wrong", true)]
    [InlineData("eve", "e", true)]
    public void UsersOfOtherAccounts_AreSpared(string user, string password, bool isAsked) =>
        Assert.Equal(isAsked, Ask(Options with { Callout = Options.Callout! with { AllowedAccounts = ["SHOP"] } }, user, password) is not null);

    [Fact]
    public void LeafOfAnotherAccount_IsNotSpared()
    {
        var authenticator = new Authenticator(Options with { Callout = Options.Callout! with { AllowedAccounts = ["SHOP"] } });
        var connect = new ConnectOptions { User = "office", Password = "o", IsLeaf = true };
        var attempt = authenticator.Find(connect, nonce: null)!;
        Assert.True(attempt.IsTrue());
        Assert.NotNull(authenticator.FindQuestion(connect, connect, attempt));
    }

    /// <summary>A token goes with any name, and proves none.</summary>
    [Fact]
    public void ClientWithAToken_IsAskedAbout_AlsoUnderTheNameOfTheService()
    {
        var authenticator = new Authenticator(Options with { Users = [], AuthToken = "t" });
        var connect = new ConnectOptions { User = "auth", AuthToken = "t" };
        var attempt = authenticator.Find(connect, nonce: null)!;
        Assert.True(attempt.IsTrue());
        Assert.NotNull(authenticator.FindQuestion(connect, connect, attempt));
    }

    [Fact]
    public void Guest_IsAskedAboutByItsName()
    {
        var guests = Options with { NoAuthUser = "shop" };
        Assert.Equal(("shop", "s"), (Ask(guests, null, null)?.Client.User, Ask(guests, null, null)?.Client.Password));
        Assert.Equal(Ask(guests, null, null), Ask(guests, "shop", null));
        Assert.Null(Ask(Options with { NoAuthUser = "auth" }, null, null));
    }

    [Fact]
    public void ClientsThere_MayNotAskTheServiceThemselves()
    {
        var users = new Authenticator(Options);
        Assert.Equal(["$SYS.REQ.USER.AUTH"], users.Find(new ConnectOptions { User = "auth" }, nonce: null)!.Rules!.Permissions.Publish.Deny);
        Assert.Null(users.Find(new ConnectOptions { User = "shop" }, nonce: null)!.Rules);
    }

    [Fact]
    public void ClientThatTheServiceAdmitsBesideItself_NeitherHearsNorAnswersQuestions()
    {
        var guest = Answer(new Jwt<UserClaims> { Audience = "AUTH" }).Rules!.Permissions;
        Assert.All([guest.Publish, guest.Subscribe], rights => Assert.Equal(["$SYS.REQ.USER.AUTH", "$SYS._INBOX.>"], rights.Deny));
    }

    [Fact]
    public void AnswerThatAnotherKeyHasSigned_RefusesTheClient() =>
        Assert.IsType<RefusedAttempt>(Answer(new Jwt<UserClaims> { Audience = "SHOP" }, signer: "B"));

    [Fact]
    public void Answer_PutsTheClientIntoItsAccount()
    {
        var attempt = Answer(new Jwt<UserClaims>
        {
            Name = "ann", Audience = "SHOP", Expires = Now + 5, Claims = new UserClaims { Payload = 7, Pub = new SubjectClaims { Allow = ["x"] } },
        });
        Assert.Equal(("SHOP", new LoginEnd(Now + 5, ProtocolError.UserAuthenticationExpired)), (attempt.Account, attempt.End));
        Assert.Equal((7, null), (attempt.Limits!.MaxPayloadBytes, attempt.Limits.MaxSubscriptions));
        Assert.Equal(["x"], attempt.Rules!.Permissions.Publish.Allow);
        var named = attempt.Rename(new ConnectOptions { NKey = "U" });
        Assert.Equal(("ann", "ann"), (named.User, named.Login));
        Assert.Equal("U", Answer(new Jwt<UserClaims> { Audience = "SHOP" }).Rename(new ConnectOptions { NKey = "U" }).Login);
    }

    [Fact]
    public void InvalidAnswer_RefusesTheClient()
    {
        Refuse("Wrong issuer", new Jwt<UserClaims> { Issuer = "B", Audience = "SHOP" });
        Refuse("Wrong issuer", new Jwt<UserClaims> { Audience = "SHOP", Claims = new UserClaims { IssuerAccount = Issuer } });
        Refuse("No valid account \"NATS\"", new Jwt<UserClaims> { Audience = "NATS" });
        Refuse("expired", new Jwt<UserClaims> { Audience = "SHOP", Expires = Now });
        Refuse("Bad src Ip", new Jwt<UserClaims> { Audience = "SHOP", Claims = new UserClaims { Src = ["10.0.0.0/8"] } });
        Refuse("Connection type", new Jwt<UserClaims> { Audience = "SHOP", Claims = new UserClaims { AllowedConnectionTypes = ["WEBSOCKET"] } });
        Refuse("invalid permissions", new Jwt<UserClaims> { Audience = "SHOP", Claims = new UserClaims { Pub = new SubjectClaims { Allow = ["a..b"] } } });
        Refuse("no authorization service", new Jwt<UserClaims> { Audience = "SHOP" }, Options with { Callout = null });
    }

    [Theory]
    [InlineData("ann", "ann")]
    [InlineData("", null)]
    public void Answer_GivesTheNameForStreamsAndLimitsByTags(string name, string? identity)
    {
        var attempt = Answer(new Jwt<UserClaims> { Name = name, Audience = "SHOP", Claims = new UserClaims { Tags = ["bayou.max_connections:3"] } });
        Assert.Equal((identity, 3), (attempt.Identity, attempt.Limits?.MaxConnections));
    }

    private static CalloutQuestion? Ask(GatewayOptions options, string? user, string? password)
    {
        var authenticator = new Authenticator(options);
        var given = new ConnectOptions { User = user, Password = password };
        var connect = authenticator.Identify(given, certificate: null);
        var attempt = authenticator.Find(connect, nonce: null);
        return authenticator.FindQuestion(given, connect, attempt?.IsTrue() is true ? attempt : null);
    }

    private static void Refuse(string reason, Jwt<UserClaims> user, GatewayOptions? options = null) =>
        Assert.Contains(reason, Assert.IsType<RefusedAttempt>(Answer(user, options)).Reason, StringComparison.Ordinal);

    private static LoginAttempt Answer(Jwt<UserClaims> user, GatewayOptions? options = null, string signer = Issuer)
    {
        var question = new CalloutQuestion("AUTH", Issuer, EncryptionKey: null, new ConnectOptions());
        var answer = new CalloutAnswer(question, user.Issuer.Length == 0 ? user with { Issuer = Issuer } : user) { Signer = signer };
        return new Authenticator(options ?? Options).Find(answer, IPAddress.Loopback, Now);
    }
}
