using System.Buffers.Text;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using NATS.NKeys;
using Xunit;

namespace Bayou.Unit.Gateway.Logins.Operators;

/// <summary>The chain of signatures from an operator to a user, and what each link may forbid.</summary>
public sealed class OperatorUsersTests : IDisposable
{
    private const long Now = 1_000_000;

    private readonly TestOperator _operator = new();
    private readonly TestUserKey _user = new();
    private readonly TestUserKey _signer = new(PrefixByte.Account);

    [Fact]
    public void User_IsInItsAccount_IfItSignsTheNonce()
    {
        var attempt = LogIn(_operator.SignUser(_user));
        Assert.Equal((_operator.Account.Public, _user.Public, true), (attempt.Account, attempt.Login, attempt.IsTrue()));
        Assert.Equal((null, null, null), (attempt.Rules, attempt.Limits, attempt.End));
        Assert.False(LogIn(_operator.SignUser(_user), signed: "another nonce").IsTrue());
        Assert.False(LogIn(_operator.SignUser(_user), signed: null).IsTrue());
        Assert.True(LogIn(_operator.SignUser(_user, new { bearer_token = true }), signed: null).IsTrue());
    }

    /// <summary>Libraries of other languages write null for what is not set, and nats-server passes over it.</summary>
    [Theory]
    [InlineData("""{"bearer_token":null,"subs":5}""")]
    [InlineData("""{"subs":5, "times_location" : null ,"proxy_required":null}""")]
    [InlineData("""{"resp":null,"pub":{"allow":null},"subs":5,"tags":["null"],"src":null,"times":null,"issuer_account":null}""")]
    public void ClaimThatIsNull_CountsAsNotGiven(string claims)
    {
        var attempt = LogIn(_operator.SignUser(_user, JsonNode.Parse(claims)));
        Assert.Equal((true, null, new AccountLimits { MaxSubscriptions = 5 }), (attempt.IsTrue(), attempt.Rules, attempt.Limits));
    }

    [Fact]
    public void Tags_GiveLimitsForWhichAJwtHasNoField()
    {
        string[] tags = ["team:red", "bayou.max_connections:2", "bayou.max_messages_per_second:10", "Bayou.Max_Bytes_Per_Second:300"];
        var attempt = LogIn(_operator.SignUser(_user, new { tags, subs = 5 }));
        Assert.Equal(new AccountLimits { MaxConnections = 2, MaxMessagesPerSecond = 10, MaxBytesPerSecond = 300, MaxSubscriptions = 5 }, attempt.Limits);
        Assert.Equal(_user.Public, attempt.Identity);
    }

    [Theory]
    [InlineData("bayou.max_conections:2")]
    [InlineData("bayou.max_connections")]
    [InlineData("bayou.max_connections:0")]
    [InlineData("bayou.max_bytes_per_second:1MB")]
    public void WrongTagForALimit_IsRefusedWithTheRightOnesNamed(string tag) =>
        Refuse("bayou.max_connections, bayou.max_messages_per_second", _operator.SignUser(_user, new { tags = new[] { tag } }));

    [Fact]
    public void EachLinkOfTheChain_IsSignedByTheOneBefore()
    {
        using var stranger = new TestOperator();
        using var another = new TestUserKey();

        // Another operator, another account, and a signing key that the account has not named.
        Refuse("is not known", _operator.SignUser(_user), stranger.SignAccount(account: _operator.Account));
        Refuse("is not known", stranger.SignUser(_user));
        var account = _operator.SignAccount();
        Refuse("nobody has signed", _operator.SignUser(_user), account[..(account.LastIndexOf('.') + 1)] + new string('A', 86));
        Refuse("issuer is not known", _operator.SignUser(_user, new { issuer_account = _operator.Account.Public }, stranger.Account));
        Refuse("expected 3 chunks", "nonsense");
        Refuse("requires a user JWT", "");
        Refuse("not user claim", _operator.SignAccount());

        // Another user's name above a valid signature, and the other way round.
        var parts = _operator.SignUser(_user).Split('.');
        var others = _operator.SignUser(another).Split('.');
        Assert.False(LogIn($"{parts[0]}.{parts[1]}.{others[2]}").IsTrue());
        var forged = TestOperator.Sign(another, _user.Public, new { type = "user", version = 2, issuer_account = _operator.Account.Public });
        Refuse("issuer is not known", forged);
    }

    [Fact]
    public void SigningKey_SignsForItsAccount()
    {
        // The first one is of an algorithm that this server does not know.
        var account = _operator.SignAccount(new { signing_keys = new[] { new string('A', 80), _signer.Public } });
        var user = _operator.SignUser(_user, new { issuer_account = _operator.Account.Public, pub = new { deny = new[] { "x" } } }, _signer);
        var attempt = LogIn(user, account);
        Assert.True(attempt.IsTrue());
        Assert.Equal(["x"], attempt.Rules!.Permissions.Publish.Deny);
        Refuse("issuer is not known", user);
    }

    [Fact]
    public void SigningKeyWithATemplate_GivesEachUserItsRights()
    {
        var template = new
        {
            pub = new { allow = new[] { "to.{{name()}}.>", "team.{{tag(team)}}", "none.{{tag(none)}}" } },
            sub = new { allow = new[] { "only.{{tag(none)}}" } },
            payload = 100,
        };
        var account = _operator.SignAccount(new { signing_keys = new object[] { new { kind = "user_scope", key = _signer.Public, template } } });
        object claims = new { type = "user", version = 2, issuer_account = _operator.Account.Public, tags = new[] { "team:a", "team:b", "Team:c" } };
        var attempt = LogIn(TestOperator.Sign(_signer, _user.Public, claims, name: "ann"), account);
        Assert.True(attempt.IsTrue());
        Assert.Equal(["to.ann.>", "team.a", "team.b"], attempt.Rules!.Permissions.Publish.Allow);
        Assert.Equal([">"], attempt.Rules.Permissions.Subscribe.Deny);
        Assert.Equal((100, null), (attempt.Limits!.MaxPayloadBytes, attempt.Limits.MaxSubscriptions));
        Refuse("scoped users", _operator.SignUser(_user, new { issuer_account = _operator.Account.Public }, _signer), account);
    }

    [Fact]
    public void Time_Ends_WhatIsSigned()
    {
        Refuse("expired", _operator.SignUser(_user, expires: Now));
        Refuse("expired", _operator.SignUser(_user), _operator.SignAccount(expires: Now));
        Assert.Equal(
            new LoginEnd(Now + 5, ProtocolError.UserAuthenticationExpired),
            LogIn(_operator.SignUser(_user, expires: Now + 5), _operator.SignAccount(expires: Now + 6)).End);
        Assert.Equal(
            new LoginEnd(Now + 4, ProtocolError.AccountAuthenticationExpired),
            LogIn(_operator.SignUser(_user, expires: Now + 5), _operator.SignAccount(expires: Now + 4)).End);
    }

    [Fact]
    public void RevokedUser_IsRefused_UntilItsJwtIsReissued()
    {
        foreach (var key in new[] { _user.Public, "*" })
        {
            var account = _operator.SignAccount(new { revocations = new Dictionary<string, long> { [key] = 1 } });
            Assert.Equal(ProtocolError.UserAuthenticationRevoked, Refuse("revoked", _operator.SignUser(_user), account).Notice);
            var anew = TestOperator.Sign(_operator.Account, _user.Public, new { type = "user", version = 2 }, issuedAt: 2);
            Assert.True(LogIn(anew, account).IsTrue());
        }
    }

    [Fact]
    public void RepliesWithoutALimit_HaveNone()
    {
        var replies = LogIn(_operator.SignUser(_user, new { resp = new { max = long.MaxValue, ttl = -1 } })).Rules!.Responses!;
        Assert.Equal((int.MaxValue, true), (replies.MaxMessages, replies.Expires < TimeSpan.Zero));
    }

    [Fact]
    public void ClaimsAboutThePlace_AreChecked()
    {
        var atHome = _operator.SignUser(_user, new { src = new[] { "192.168.0.0/16", "10.1.2.9/29" } });
        Assert.True(LogIn(atHome, address: "10.1.2.15").IsTrue());
        Assert.True(LogIn(atHome, address: "::ffff:10.1.2.8").IsTrue());
        Refuse("Bad src Ip", atHome, address: "10.1.2.16");
        Refuse("Bad src Ip", atHome, address: "::1");
        Refuse("Bad src Ip", atHome, address: null);
        Assert.True(LogIn(_operator.SignUser(_user, new { src = "" })).IsTrue());
        Assert.True(LogIn(_operator.SignUser(_user, new { src = "::ffff:10.0.0.0/104" }), address: "10.1.2.3").IsTrue());
        var inBrowsers = _operator.SignUser(_user, new { allowed_connection_types = new[] { "WEBSOCKET", "MQTT" } });
        Assert.True(LogIn(inBrowsers, isWebSocket: true).IsTrue());
        Refuse("Connection type", inBrowsers);
        Assert.True(LogIn(_operator.SignUser(_user, new { proxy_required = true })).NeedsProxy);
    }

    [Fact]
    public void BearerTokens_MayBeRefused()
    {
        var strict = _operator.SignAccount(new { limits = new { conn = -1, disallow_bearer = true } });
        Refuse("bearer", _operator.SignUser(_user, new { bearer_token = true }), strict);
    }

    [Fact]
    public void ServiceOfAnAccount_IsAskedAboutAllButItsOwnUsers()
    {
        using var own = new TestUserKey();
        var users = Load(_operator.SignAccount(new { authorization = new { auth_users = new[] { own.Public }, xkey = "X" } }));
        var connect = new ConnectOptions { Jwt = _operator.SignUser(_user), Signature = _user.Sign("nonce") };
        var attempt = users.Find(connect, "nonce", address: null, Now);
        Assert.True(attempt.IsTrue());
        Assert.Equal(["$SYS.REQ.USER.AUTH"], attempt.Rules!.Permissions.Publish.Deny);
        Assert.Equal(new CalloutQuestion(_operator.Account.Public, _operator.Account.Public, "X", connect), users.FindQuestion(connect, attempt));
        Assert.Null(users.FindQuestion(connect, users.Find(connect with { Jwt = _operator.SignUser(own) }, "nonce", address: null, Now)));
        Assert.Null(Load(_operator.SignAccount()).FindQuestion(connect, attempt));
    }

    [Fact]
    public void AnswerOfAService_IsGoodForAccountsThatItsOwnAllows()
    {
        using var tenant = new TestUserKey(PrefixByte.Account);
        string[] auth = [_user.Public];
        object template = new { pub = new { allow = new[] { "{{name()}}" } } };
        var other = _operator.SignAccount(new { signing_keys = new object[] { new { kind = "user_scope", key = _signer.Public, template } } }, tenant);
        var inIt = TestOperator.Sign(tenant, _user.Public, new { type = "user", version = 2, bearer_token = true }, name: "ann");
        var scoped = TestOperator.Sign(_signer, _user.Public, new { type = "user", version = 2, issuer_account = tenant.Public }, name: "bob");

        foreach (var allowed in new[] { tenant.Public, "*" })
        {
            var users = Load(_operator.SignAccount(new { authorization = new { auth_users = auth, allowed_accounts = new[] { allowed } } }), other);
            var ann = Assert.IsType<AnsweredAttempt>(Answer(users, inIt, _operator.Account.Public));
            Assert.Equal((tenant.Public, "ann", null, null), (ann.Account, ann.Name, ann.Rules, ann.Limits));
            Assert.Equal(["bob"], Answer(users, scoped).Rules!.Permissions.Publish.Allow);
            Assert.Contains("signing key is unknown", Assert.IsType<RefusedAttempt>(Answer(users, inIt, tenant.Public)).Reason, StringComparison.Ordinal);
        }

        var strict = Load(_operator.SignAccount(new { authorization = new { auth_users = auth } }), other);
        Assert.Contains("not permitted", Assert.IsType<RefusedAttempt>(Answer(strict, inIt)).Reason, StringComparison.Ordinal);
        Assert.Equal(_operator.Account.Public, Assert.IsType<AnsweredAttempt>(Answer(strict, _operator.SignUser(_user))).Account);
        Assert.IsType<RefusedAttempt>(Answer(Load(_operator.SignAccount(), other), inIt));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AnswerOfAService_NeedsAKeyWithoutAScope(bool isScoped)
    {
        object[] keys = [isScoped ? new { kind = "user_scope", key = _signer.Public } : _signer.Public];
        var users = Load(_operator.SignAccount(new { authorization = new { auth_users = new[] { _user.Public } }, signing_keys = keys }));
        Assert.Equal(isScoped, Answer(users, _operator.SignUser(_user), _signer.Public) is RefusedAttempt);
    }

    [Fact]
    public void ClientThatAServiceAdmitsBesideItself_NeitherHearsNorAnswersQuestions()
    {
        var users = Load(_operator.SignAccount(new { authorization = new { auth_users = new[] { _user.Public } } }));
        var guest = Answer(users, _operator.SignUser(_user)).Rules!.Permissions;
        Assert.All([guest.Publish, guest.Subscribe], rights => Assert.Equal(["$SYS.REQ.USER.AUTH", "$SYS._INBOX.>"], rights.Deny));
        var service = users.Find(new ConnectOptions { Jwt = _operator.SignUser(_user) }, "nonce", address: null, Now).Rules!.Permissions;
        Assert.Equal((1, 0), (service.Publish.Deny.Count, service.Subscribe.Deny.Count));
    }

    [Fact]
    public void Sentinel_StandsInForAllThatIsNoJwtOfAUser()
    {
        var (sentinel, own) = (_operator.SignUser(_user, new { bearer_token = true }), _operator.SignUser(_user));
        var users = new Authenticator(new GatewayOptions { Operator = new OperatorOptions { Operators = [_operator.Jwt], Sentinel = sentinel } });
        string?[] others = [null, "", "token", "eyJhbGciOiJSUzI1NiJ9.eyJzdWIiOiJ4In0.c2ln", _operator.SignAccount()];
        Assert.All(others, jwt => Assert.Equal(sentinel, users.Identify(new ConnectOptions { Jwt = jwt }, certificate: null).Jwt));
        Assert.Equal(own, users.Identify(new ConnectOptions { Jwt = own }, certificate: null).Jwt);
    }

    [Theory]
    [InlineData("08:00:00", "09:00:00", 1800L)]
    [InlineData("8:00:00", "9:00:00", 1800L)]
    [InlineData("22:00:00", "09:00:00", 1800L)]
    [InlineData("08:00:00", "07:00:00", 81000L)]
    [InlineData("09:00:00", "10:00:00", null)]
    [InlineData("09:00:00", "08:00:00", null)]
    [InlineData("8", "9", null)]
    public void TimesOfTheDay_HaveAnEnd(string start, string end, long? left)
    {
        const long HalfPastEight = (8 * 3600) + 1800;
        Assert.Equal(HalfPastEight + left, DailyTimes.FindEnd([new TimeClaims(start, end)], "UTC", HalfPastEight));
        Assert.Null(DailyTimes.FindEnd([new TimeClaims(start, end)], "Nowhere/Land", HalfPastEight));
        Assert.Equal(
            DailyTimes.FindEnd([new TimeClaims(start, end)], "", HalfPastEight),
            DailyTimes.FindEnd([new TimeClaims(start, end)], "Local", HalfPastEight));
    }

    [Fact]
    public void StrictOperator_WantsSigningKeysEverywhere()
    {
        using var own = new TestUserKey(PrefixByte.Operator);
        object claims = new { type = "operator", version = 2, signing_keys = new[] { own.Public }, strict_signing_key_usage = true };
        var strict = TestOperator.Sign(_operator.Key, _operator.Key.Public, claims);
        Refuse("is not known", _operator.SignUser(_user), trusted: strict);
        var account = TestOperator.Sign(own, _operator.Account.Public, new { type = "account", version = 2, signing_keys = new[] { _signer.Public } });
        Refuse("issuer is not known", _operator.SignUser(_user), account, trusted: strict);
        Assert.True(LogIn(_operator.SignUser(_user, new { issuer_account = _operator.Account.Public }, _signer), account, trusted: strict).IsTrue());
    }

    [Fact]
    public void StrictAccount_SignsNoUserWithItsOwnKey()
    {
        var account = _operator.SignAccount(new { signing_keys = new[] { _signer.Public, _operator.Account.Public }, strict_signing_key_usage = true });
        Refuse("issuer is not known", _operator.SignUser(_user), account);
        Assert.True(LogIn(_operator.SignUser(_user, new { issuer_account = _operator.Account.Public }, _signer), account).IsTrue());
    }

    [Fact]
    public void NamesOfClaims_MayHaveCapitals()
    {
        object claims = new { Pub = new { Deny = new[] { "x" } }, Subs = 3, Payload = -1, type = "user", version = 2 };
        string[] users =
        [
            TestOperator.Sign(_operator.Account, _user.Public, claims), TestOperator.SignFirstVersion(_operator.Account, _user.Public, "user", claims),
        ];
        foreach (var attempt in users.Select(user => LogIn(user)))
        {
            Assert.Equal(["x"], attempt.Rules?.Permissions.Publish.Deny);
            Assert.Equal(3, attempt.Limits?.MaxSubscriptions);
        }
    }

    [Fact]
    public void FirstVersion_SaysTheSame()
    {
        using var another = new TestUserKey(PrefixByte.Account);
        var trusted = TestOperator.SignFirstVersion(_operator.Key, _operator.Key.Public, "operator", new { });
        object limits = new { subs = -1, conn = -1, payload = -1, imports = -1, exports = -1, wildcards = true };
        var account = TestOperator.SignFirstVersion(
            _operator.Key, _operator.Account.Public, "account", new { limits, signing_keys = new[] { _signer.Public } });
        object claims = new { pub = new { deny = new[] { "x" } } };
        var user = TestOperator.SignFirstVersion(_signer, _user.Public, "user", claims, _operator.Account.Public);
        var attempt = LogIn(user, account, trusted: trusted);
        Assert.True(attempt.IsTrue());
        Assert.Equal((_operator.Account.Public, _user.Public, null), (attempt.Account, attempt.Login, attempt.Limits));
        Assert.Equal(["x"], attempt.Rules!.Permissions.Publish.Deny);
        Refuse("not user claim", account);
        Assert.False(LogIn(user[..^86] + account[^86..], account, trusted: trusted).IsTrue());

        // What an activation is for has the name there that the kind of a JWT has today.
        var text = TestOperator.SignFirstVersion(_operator.Account, another.Public, "activation", new { subject = "a", type = "service" });
        Assert.Null(JwtReader.Read<ActivationClaims>(text, out var activation));
        Assert.Equal((another.Public, "a", "service"), (activation!.Subject, activation.Claims.Subject, activation.Claims.ImportType));
    }

    [Theory]
    [InlineData("[]")]
    [InlineData("null")]
    [InlineData("{\"type\":\"user\",\"nats\":[]}")]
    [InlineData("{\"type\":\"user\",\"type\":\"user\",\"nats\":{}}")]
    [InlineData("{\"type\":\"user\",\"Type\":\"user\",\"nats\":{}}")]
    [InlineData("{\"type\":\"user\",\"name\":\"\\ud800\",\"nats\":{}}")]
    public void DamagedFirstVersion_IsRefused(string content)
    {
        var parts = new[] { "{\"typ\":\"jwt\",\"alg\":\"ed25519\"}", content }.Select(static part => Base64Url.EncodeToString(Encoding.ASCII.GetBytes(part)));
        Refuse("damaged", $"{string.Join('.', parts)}.AAAA");
    }

    public void Dispose()
    {
        _operator.Dispose();
        _user.Dispose();
        _signer.Dispose();
    }

    private RefusedAttempt Refuse(string reason, string user, string? account = null, string? address = "10.0.0.1", string? trusted = null)
    {
        var attempt = Assert.IsType<RefusedAttempt>(LogIn(user, account, address: address, trusted: trusted));
        Assert.Contains(reason, attempt.Reason, StringComparison.Ordinal);
        Assert.False(attempt.IsTrue());
        return attempt;
    }

    private LoginAttempt LogIn(
        string user, string? account = null, string? signed = "nonce", string? address = "10.0.0.1", bool isWebSocket = false, string? trusted = null)
    {
        var connect = new ConnectOptions { Jwt = user, Signature = signed is null ? null : _user.Sign(signed), IsWebSocket = isWebSocket };
        var place = address is null ? null : IPAddress.Parse(address);
        var options = new OperatorOptions { Operators = [trusted ?? _operator.Jwt], Accounts = [account ?? _operator.SignAccount()] };
        return new OperatorUsers(OperatorAccounts.Load(options, Now), "$SYS").Find(connect, "nonce", place, Now);
    }

    private OperatorUsers Load(params string[] accounts) =>
        new(OperatorAccounts.Load(new OperatorOptions { Operators = [_operator.Jwt], Accounts = accounts }, Now), "$SYS");

    /// <summary>Has the service of the operator's account answer with this user.</summary>
    private LoginAttempt Answer(OperatorUsers users, string jwt, string? signer = null)
    {
        Assert.Null(JwtReader.Read<UserClaims>(jwt, out var user));
        var question = new CalloutQuestion(_operator.Account.Public, _operator.Account.Public, EncryptionKey: null, new ConnectOptions());
        return users.Find(new CalloutAnswer(question, user) { Signer = signer ?? _operator.Account.Public }, user!, address: null, Now);
    }
}
