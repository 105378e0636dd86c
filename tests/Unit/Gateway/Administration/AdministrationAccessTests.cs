using System.Net;
using System.Text;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Pages.Administration;
using Bayou.Gateway.Settings;
using Xunit;

namespace Bayou.Unit.Gateway.Administration;

public sealed class AdministrationAccessTests
{
    private const string Dashboard = "http://bayou.example:8321";

    private static readonly GatewayOptions ByUser = new() { AllowRemoteAdministration = true, User = "admin", Password = "secret" };
    private static readonly GatewayOptions ByToken = new() { AllowRemoteAdministration = true, AuthToken = "s3cr3t" };

    private static readonly GatewayOptions BySeveral = new()
    {
        AllowRemoteAdministration = true,
        Users =
        [
            new GatewayUser { Name = "root", Password = "r" },
            new GatewayUser { Name = "app", Password = "a", Permissions = new UserPermissions { Subscribe = new SubjectPermissions { Deny = ["x"] } } },
        ],
    };

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("127.8.9.1")]
    [InlineData("::1")]
    [InlineData("::ffff:127.0.0.1")]
    public void RequestOfThisMachine_MayChangeTheCluster(string remote) => Assert.Null(Refuse(new GatewayOptions(), remote));

    [Theory]
    [InlineData("10.0.0.7")]
    [InlineData("::ffff:10.0.0.7")]
    [InlineData("2001:db8::1")]
    [InlineData(null)]
    public void RequestOfAnotherMachine_MayNot(string? remote) => Assert.Equal(403, Refuse(new GatewayOptions(), remote)!.StatusCode);

    [Fact]
    public void RequestOfAWebPage_MayNot_WhereverItComesFrom() =>
        Assert.Equal(403, Refuse(ByUser, "127.0.0.1", origin: "http://evil.example", Basic("admin:secret"))!.StatusCode);

    [Fact]
    public void UserWithThePassword_MayFromAnotherMachine() => Assert.Null(Refuse(ByUser, "10.0.0.7", authorization: Basic("admin:secret")));

    [Fact]
    public void Token_MayFromAnotherMachine() => Assert.Null(Refuse(ByToken, "10.0.0.7", authorization: "Bearer s3cr3t"));

    [Theory]
    [InlineData("root:r", true)]
    [InlineData("root:wrong", false)]
    [InlineData("app:a", false)]
    [InlineData("nobody:", false)]
    public void OfSeveralUsers_ThoseWithoutRestrictionsMay(string login, bool may) =>
        Assert.Equal(may ? null : 401, Refuse(BySeveral, "10.0.0.7", authorization: Basic(login))?.StatusCode);

    [Theory]
    [InlineData("root:r", true)]
    [InlineData("root:t", true)]
    [InlineData("app:a", false)]
    public void TokenBesideUsers_IsOneMoreWayIn(string login, bool may) =>
        Assert.Equal(may ? null : 401, Refuse(BySeveral with { AuthToken = "t" }, "10.0.0.7", authorization: Basic(login))?.StatusCode);

    [Theory]
    [InlineData("")]
    [InlineData("Basic")]
    [InlineData("Basic !!!")]
    [InlineData("Bearer secret")]
    public void WrongCredentials_AreRefused(string authorization) => Assert.Equal(401, Refuse(ByUser, "10.0.0.7", authorization: authorization)!.StatusCode);

    [Theory]
    [InlineData("admin:wrong")]
    [InlineData("other:secret")]
    [InlineData("admin")]
    public void WrongLogin_IsRefused(string login) => Assert.Equal(401, Refuse(ByUser, "10.0.0.7", authorization: Basic(login))!.StatusCode);

    [Fact]
    public void WithoutAnyCredentialsConfigured_RemoteCallersAreRefused() =>
        Assert.Equal(401, Refuse(new GatewayOptions { AllowRemoteAdministration = true }, "10.0.0.7", authorization: "Bearer ")!.StatusCode);

    [Theory]
    [InlineData("10.0.0.7", false, Dashboard, 403)]
    [InlineData("10.0.0.7", false, null, 403)]
    [InlineData("10.0.0.7", true, Dashboard, null)]
    [InlineData("10.0.0.7", true, "http://other.example", 403)]
    [InlineData("127.0.0.1", false, Dashboard, null)]
    public void Dashboard_ServesOtherMachines_OnlyWithRemoteAdministration(string remote, bool isAllowed, string? origin, int? status)
    {
        var access = new AdministrationAccess(new ReloadableSettings(ByUser with { AllowRemoteAdministration = isAllowed }, TimeProvider.System));
        Assert.Equal(status, access.Refuse(IPAddress.Parse(remote), origin, Basic("admin:secret"), Dashboard)?.StatusCode);
    }

    private static AdministrationRefusal? Refuse(GatewayOptions options, string? remote, string? origin = null, string? authorization = null) =>
        new AdministrationAccess(new ReloadableSettings(options, TimeProvider.System))
            .Refuse(remote is null ? null : IPAddress.Parse(remote), origin, authorization);

    private static string Basic(string login) => "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes(login));
}
