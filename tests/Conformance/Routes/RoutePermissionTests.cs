using System.Text;
using Bayou.Gateway.Settings;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Conformance.Routes;

/// <summary><c>cluster { permissions { } }</c>: subjects that go from one server to another, with servers of both kinds.</summary>
[Trait("Features", "F4")]
public sealed class RoutePermissionTests
{
    private static readonly ClusterOptions Cluster = new()
    {
        Name = "east",
        Permissions = new UserPermissions
        {
            Publish = new SubjectPermissions { Deny = ["import.>"] },
            Subscribe = new SubjectPermissions { Deny = ["export.>", "all.secret"] },
        },
    };

    [Theory]
    [InlineData("nn")]
    [InlineData("BB")]
    [InlineData("Bn")]
    [InlineData("nB")]
    public async Task DeniedSubjects_StayOnTheirServer(string kinds)
    {
        await using var mesh = await Mesh.StartAsync(kinds, Cluster);
        var reader = await mesh[0].ConnectAsync();
        var writer = await mesh[1].ConnectAsync();
        NatsSubscription[] subscriptions = [reader.Subscribe("import.a"), reader.Subscribe("export.a"), reader.Subscribe("all.*"), reader.Subscribe("end")];
        await reader.RoundTripAsync();
        await mesh.SettleAsync();
        foreach (var subject in (string[])["import.a", "export.a", "all.secret", "all.known", "end"])
        {
            writer.Publish(subject, Encoding.ASCII.GetBytes(subject));
        }

        Assert.Equal("end", (await subscriptions[3].NextAsync()).Text);
        Assert.Equal("all.known", (await subscriptions[2].NextAsync()).Text);
        Assert.All(subscriptions, static subscription => Assert.Null(subscription.TakeOrNull()));

        // Where they were published, they arrive.
        reader.Publish("all.secret", []);
        Assert.Equal("all.secret", (await subscriptions[2].NextAsync()).Subject);
    }
}
