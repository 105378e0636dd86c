using System.Net;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.TestKit;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using NATS.NKeys;
using Xunit;

namespace Bayou.Unit.Gateway.Logins;

/// <summary>Logins of a connection that is no NATS client: it has neither a socket nor a session.</summary>
public sealed class ConnectionLoginTests : IDisposable
{
    private static readonly GatewayUser Sensor = new()
    {
        Name = "sensor", Password = "secret", Account = "PLANT", Permissions = new() { Publish = new() { Allow = ["readings"] } },
    };

    private readonly ReloadableSettings _settings = new(new GatewayOptions { Users = [Sensor] }, TimeProvider.System);
    private readonly PasswordChecks _passwords = new();
    private readonly Device _device = new();
    private readonly Service _service = new();
    private readonly ConnectionLogin _login;

    public ConnectionLoginTests() => _login = new ConnectionLogin(_device, new LoginServices(
        _settings, new AccountTable(new SubjectRouter(), TimeProvider.System), _passwords, _service, new RefusalCounts(), TimeProvider.System,
        NullLogger.Instance));

    public void Dispose()
    {
        _login.Dispose();
        _passwords.Dispose();
    }

    [Fact]
    public void RightPassword_GivesAccountAndPermissions()
    {
        Assert.Equal(new LoginVerdict(ProtocolError.None), _login.Judge(new ConnectOptions { User = "sensor", Password = "secret" }));
        Assert.Equal("PLANT", _device.AccountName);
        Assert.True(_device.Permissions!.AllowPublish("readings"u8));
        Assert.False(_device.Permissions.AllowPublish("commands"u8));
    }

    [Theory]
    [InlineData("users", "sensor")]
    [InlineData("single", "sensor")]
    [InlineData("token", null)]
    [InlineData("open", null)]
    public void NameThatAClientGives_CountsOnlyIfItIsProved(string logins, string? expected)
    {
        _settings.Replace(_settings.Now.Next(logins switch
        {
            "users" => new GatewayOptions { Users = [Sensor] },
            "single" => new GatewayOptions { User = "sensor", Password = "secret" },
            "token" => new GatewayOptions { AuthToken = "token" },
            _ => new GatewayOptions(),
        }, TimeProvider.System));
        var claims = new ConnectOptions { User = "sensor", Password = "secret", AuthToken = "token", NKey = "UANOTHER" };
        Assert.Equal(ProtocolError.None, _login.Judge(claims).Error);
        Assert.Equal(expected, _device.User);
    }

    [Fact]
    public void WrongPassword_GivesNothing()
    {
        Assert.Equal(new LoginVerdict(ProtocolError.AuthorizationViolation), _login.Judge(new ConnectOptions { User = "sensor", Password = "guess" }));
        Assert.Equal(AccountNames.Global, _device.AccountName);
    }

    [Fact]
    public void ReloadThatChangesThePassword_DismissesTheConnection()
    {
        _login.Judge(new ConnectOptions { User = "sensor", Password = "secret" });
        _settings.Replace(_settings.Now.Next(new GatewayOptions { Users = [Sensor with { Password = "other" }] }, TimeProvider.System));
        _login.JudgeAgain();
        Assert.Equal(ProtocolError.AuthorizationViolation, _device.Notice);
    }

    [Theory]
    [InlineData("secret")]
    [InlineData("known to the service")]
    public void UserThatNeedsAProxy_IsRefusedWithoutOne_BeforeAnAuthCalloutIsAsked(string password)
    {
        var callout = new CalloutOptions { Issuer = "A", AuthUsers = ["auth"] };
        _settings.Replace(_settings.Now.Next(new GatewayOptions { Users = [Sensor with { NeedsProxy = true }], Callout = callout }, TimeProvider.System));
        Assert.Equal(new LoginVerdict(ProtocolError.AuthorizationViolation), _login.Judge(new ConnectOptions { User = "sensor", Password = password }));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ClientOfAnAuthCallout_IsDismissed_OnceItsConfiguredUserNeedsAProxy(bool needsProxy)
    {
        var options = LogInByCallout();
        _settings.Replace(_settings.Now.Next(options with { Users = [Sensor with { NeedsProxy = needsProxy }] }, TimeProvider.System));
        _login.JudgeAgain();
        Assert.Equal(needsProxy, _device.IsClosed);
    }

    [Fact]
    public void ClientOfAnAuthCallout_IsMarked_UntilItLogsInWithoutIt()
    {
        LogInByCallout();
        Assert.True(_device.Options.IsOfCallout);
        Assert.Equal(ProtocolError.None, _login.Judge(_device.Options with { User = "auth", Password = "a" }).Error);
        Assert.False(_device.Options.IsOfCallout);
    }

    [Fact]
    public async Task ReloadDuringASecondLogin_KeepsThePermissionsOfTheFirst()
    {
        var admin = new GatewayUser { Name = "admin", Password = BCrypt.Net.BCrypt.HashPassword("right", workFactor: 4), Account = Sensor.Account };
        Reload(new GatewayOptions { Users = [Sensor, admin] });
        _login.Judge(new ConnectOptions { User = "sensor", Password = "secret" });
        var guess = new ConnectOptions { User = "admin", Password = "guess" };

        // Other logins take all turns, so the comparison has to wait.
        var release = new TaskCompletionSource<bool>();
        Task[] others = [_passwords.TakeTurnAsync(() => release.Task.Result), _passwords.TakeTurnAsync(() => release.Task.Result)];
        var pending = _login.Judge(guess).Pending!;
        Reload(new GatewayOptions { Users = [Sensor, admin] });
        var meanwhile = (_device.Options.User, _device.Permissions?.AllowPublish("commands"u8), _device.IsClosed);
        release.SetResult(true);

        await Task.WhenAll([.. others, pending]);
        Assert.Equal(("sensor", false, false), meanwhile);
        Assert.Equal(ProtocolError.AuthorizationViolation, _login.Judge(guess).Error);
    }

    [Fact]
    public async Task ReloadWithAnotherHashAndMoreRights_GivesThemToNoClientOfTheOldPassword()
    {
        _login.Judge(new ConnectOptions { User = "sensor", Password = "secret" });
        var release = new TaskCompletionSource<bool>();
        Task[] others = [_passwords.TakeTurnAsync(() => release.Task.Result), _passwords.TakeTurnAsync(() => release.Task.Result)];

        Reload(new GatewayOptions { Users = [Sensor with { Password = BCrypt.Net.BCrypt.HashPassword("new", workFactor: 4), Permissions = new() }] });
        var meanwhile = (_device.Permissions?.AllowPublish("commands"u8), _device.IsClosed);
        release.SetResult(true);

        await Task.WhenAll(others);
        Assert.Equal((false, true), meanwhile);
    }

    [Fact]
    public void UserOfAnAuthCallout_HasTheLabelsOfItsJwt()
    {
        LogInByCallout();
        Assert.Equal(("renamed", "A"), (_device.Options.Labels?.Name, _device.Options.Labels?.Issuer));
    }

    [Fact]
    public void ReloadDuringASecondLogin_DoesNotUseTheAnswerOfItsAuthCallout()
    {
        var options = LogInByCallout();
        _service.Name = "second";
        var claims = new ConnectOptions { User = "another" };
        Assert.True(_login.Judge(claims).IsAsking);
        Reload(options with { Users = [.. options.Users] });
        Assert.Equal(("renamed", "renamed", true), (_device.User, _device.Options.User, _device.Options.IsOfCallout));
        Assert.Equal(ProtocolError.None, _login.Judge(claims).Error);
        Assert.Equal("second", _device.User);
    }

    [Fact]
    public void UserWithAKeyThatNeedsAProxy_IsRefusedWithoutOne_AlsoIfItSignsNothing()
    {
        using var key = new TestUserKey();
        Reload(new GatewayOptions
        {
            Users = [new GatewayUser { Name = key.Public, IsKey = true, NeedsProxy = true }], Callout = new CalloutOptions { Issuer = "A", AuthUsers = ["a"] },
        });
        Assert.Equal(new LoginVerdict(ProtocolError.AuthorizationViolation), _login.Judge(new ConnectOptions { NKey = key.Public }));
    }

    [Theory]
    [InlineData("unchanged", false)]
    [InlineData("other description", false)]
    [InlineData("deleted", true)]
    [InlineData("no service", true)]
    [InlineData("not for the tenant", true)]
    [InlineData("client revoked", true)]
    [InlineData("another revoked", false)]
    public void UpdateOfTheAccountOfAnAuthCallout_TakesEffectAtOnce_NotWithTheNextOneOfTheClientsAccount(string update, bool isClosed)
    {
        using var signer = new TestOperator();
        using var tenant = new TestUserKey(PrefixByte.Account);
        using var user = new TestUserKey();
        using var auth = new TestUserKey();
        var authorization = new { auth_users = new[] { auth.Public }, allowed_accounts = new[] { tenant.Public } };
        var (service, ofTenant) = (signer.SignAccount(new { authorization }), signer.SignAccount(account: tenant));
        Reload(WithAccounts(signer, service, ofTenant));
        _service.Issuer = tenant.Public;
        var claims = new ConnectOptions { Jwt = signer.SignUser(user, new { bearer_token = true }) };
        Assert.True(_login.Judge(claims).IsAsking);
        Assert.Equal((ProtocolError.None, tenant.Public), (_login.Judge(claims).Error, _device.AccountName));

        string[] updated = update switch
        {
            "unchanged" => [service],
            "other description" => [signer.SignAccount(new { authorization, description = "new" })],
            "deleted" => [],
            "no service" => [signer.SignAccount()],
            "client revoked" => [signer.SignAccount(new { authorization, revocations = new Dictionary<string, int> { [user.Public] = 9 } })],
            "another revoked" => [signer.SignAccount(new { authorization, revocations = new Dictionary<string, int> { [auth.Public] = 9 } })],
            _ => [signer.SignAccount(new { authorization = new { authorization.auth_users } })],
        };
        Reload(WithAccounts(signer, [.. updated, ofTenant]));
        Assert.Equal(isClosed, _device.IsClosed);
        Reload(WithAccounts(signer, [.. updated, signer.SignAccount(new { description = "new" }, tenant)]));
        Assert.Equal(isClosed, _device.IsClosed);
    }

    [Theory]
    [InlineData(20, 0)]
    [InlineData(20, 30)]
    [InlineData(30, 20)]
    public void ClientOfAnAuthCallout_IsDismissed_WhenItsOwnJwtOrThatOfTheAnswerExpires(long ownEnd, long answeredEnd)
    {
        using var signer = new TestOperator();
        using var user = new TestUserKey();
        using var auth = new TestUserKey();
        var time = new FakeTimeProvider(DateTimeOffset.FromUnixTimeSeconds(9));
        var account = signer.SignAccount(new { authorization = new { auth_users = new[] { auth.Public } } });
        var settings = new ReloadableSettings(WithAccounts(signer, account), time);
        using var login = new ConnectionLogin(_device, new LoginServices(
            settings, new AccountTable(new SubjectRouter(), time), _passwords, _service, new RefusalCounts(), time, NullLogger.Instance));
        _service.Expires = answeredEnd;
        var connect = new ConnectOptions { Jwt = signer.SignUser(user, new { bearer_token = true }, expires: ownEnd) };
        Assert.True(login.Judge(connect).IsAsking);
        Assert.Equal(ProtocolError.None, login.Judge(connect).Error);

        time.Advance(TimeSpan.FromSeconds(10));
        Assert.False(_device.IsClosed);
        time.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(ProtocolError.UserAuthenticationExpired, _device.Notice);
    }

    [Fact]
    public void ReloadThatRemovesAProxy_DismissesItsUsersOfAnOperator()
    {
        using var signer = new TestOperator();
        using var user = new TestUserKey();
        using var proxy = new TestUserKey();
        var options = WithAccounts(signer, signer.SignAccount());
        Reload(options with { TrustedProxies = [proxy.Public] });
        var jwt = signer.SignUser(user, new { bearer_token = true, proxy_required = true });
        Assert.Equal(ProtocolError.None, _login.Judge(new ConnectOptions { Jwt = jwt, ProxySignature = proxy.Sign("nonce") }).Error);
        Reload(options);
        Assert.True(_device.IsClosed);
    }

    [Fact]
    public void OperatorThatHasExpired_KeepsItsClients_AndLetsNoMoreIn()
    {
        using var signer = new TestOperator();
        using var user = new TestUserKey();
        var time = new FakeTimeProvider(DateTimeOffset.FromUnixTimeSeconds(9));
        var trusted = TestOperator.Sign(signer.Key, signer.Key.Public, new { type = "operator", version = 2 }, expires: 10);
        var options = new OperatorOptions { Operators = [trusted], Accounts = [signer.SignAccount()] };
        var settings = new ReloadableSettings(new GatewayOptions { Operator = options }, time);
        using var login = new ConnectionLogin(_device, new LoginServices(
            settings, new AccountTable(new SubjectRouter(), time), _passwords, _service, new RefusalCounts(), time, NullLogger.Instance));
        var connect = new ConnectOptions { Jwt = signer.SignUser(user, new { bearer_token = true }) };
        Assert.Equal(ProtocolError.None, login.Judge(connect).Error);

        time.Advance(TimeSpan.FromSeconds(1));
        settings.Replace(settings.Now.Next(new GatewayOptions { Operator = options with { Accounts = [signer.SignAccount(issuedAt: 2)] } }, time));
        login.JudgeAgain();
        Assert.False(_device.IsClosed);
        Assert.Equal(ProtocolError.AuthorizationViolation, login.Judge(connect).Error);
    }

    private static GatewayOptions WithAccounts(TestOperator signer, params string[] accounts) =>
        new() { Operator = new OperatorOptions { Operators = [signer.Jwt], Accounts = accounts } };

    private void Reload(GatewayOptions options)
    {
        _settings.Replace(_settings.Now.Next(options, TimeProvider.System));
        _login.JudgeAgain();
    }

    private GatewayOptions LogInByCallout()
    {
        var options = new GatewayOptions
        {
            Users = [Sensor, new GatewayUser { Name = "auth", Password = "a" }], Callout = new CalloutOptions { Issuer = "A", AuthUsers = ["auth"] },
        };
        _settings.Replace(_settings.Now.Next(options, TimeProvider.System));
        var claims = new ConnectOptions { User = "sensor", Password = "secret" };
        Assert.True(_login.Judge(claims).IsAsking);
        Assert.Equal(ProtocolError.None, _login.Judge(claims).Error);
        return options;
    }

    /// <summary>Lets each client in at once, under another name.</summary>
    private sealed class Service : ICalloutClient
    {
        public string Name { get; set; } = "renamed";

        public string? Issuer { get; set; }

        public long Expires { get; set; }

        public Task<CalloutAnswer> AskAsync(CalloutQuestion question, ILoginConnection client)
        {
            var user = new Jwt<UserClaims> { Issuer = Issuer ?? question.Issuer, Audience = AccountNames.Global, Name = Name, Expires = Expires };
            return Task.FromResult(new CalloutAnswer(question, user) { Signer = question.Issuer });
        }
    }

    private sealed class Device : ILoginConnection
    {
        public ConnectionId Id => new(1);

        public IPEndPoint? RemoteEndPoint => null;

        public bool IsClosed => Notice is not null;

        public TransportCredentials Transport { get; } = new() { Nonce = "nonce" };

        public ConnectOptions Options { get; set; } = new();

        public string AccountName { get; private set; } = AccountNames.Global;

        public ConnectionPermissions? Permissions { get; private set; }

        public string? User { get; private set; }

        public ProtocolError? Notice { get; private set; }

        public bool TryJoin(Account account)
        {
            AccountName = account.Name;
            return true;
        }

        public void Name(string? user) => User = user;

        public void Limit(AccountLimits? limits, UserSeat? seat) => Assert.Null(limits);

        public void Restrict(ConnectionPermissions? permissions) => Permissions = permissions;

        public void Dismiss(ProtocolError notice) => Notice = notice;
    }
}
