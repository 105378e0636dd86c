using System.Globalization;
using System.Text;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using CsCheck;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Permissions;

[Trait("Features", "A3")]
public sealed class ConnectionPermissionsTests
{
    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData("", "", "a", true)]
    [InlineData("a", "", "a", true)]
    [InlineData("a", "", "b", false)]
    [InlineData("a.*", "", "a.b", true)]
    [InlineData("a.*", "", "a.b.c", false)]
    [InlineData("a.*", "", "a.>", true)]
    [InlineData("a.>", "", "a.b.c", true)]
    [InlineData("a.>", "", "a", false)]
    [InlineData("a.>", "", "a..b", false)]
    [InlineData("a b", "", "a", false)]
    [InlineData("", "a", "a", false)]
    [InlineData("", "a", "b", true)]
    [InlineData("a.>", "a.x", "a.x", false)]
    [InlineData("a.>", "a.x", "a.y", true)]
    [InlineData("a.>", "a.>", "a.y", false)]
    public void Publishing_IsAsTheListsSay(string allow, string deny, string subject, bool isAllowed)
    {
        var permissions = Permissions(new UserPermissions { Publish = Lists(allow, deny) });
        Assert.Equal(isAllowed, permissions.AllowPublish(Bytes(subject)));
        Assert.Equal(isAllowed, permissions.AllowPublish(Bytes(subject)));
    }

    /// <summary>A request to <c>do.it</c> that names an object, which permissions call <c>do.it.something</c>.</summary>
    [Theory]
    [InlineData("", "", "a", true)]
    [InlineData("do.it", "", "a", true)]
    [InlineData("do.it,pub.it.b", "", "a", true)]
    [InlineData("do.it,do.it.b", "", "a", false)]
    [InlineData("do.it,do.it.b", "", "b", true)]
    [InlineData("do.it,do.it.b.>", "", "b.c.d", true)]
    [InlineData("do.it,*.it.b", "", "a", false)]
    [InlineData("do.it,do.it.>", "", "a.b", true)]
    [InlineData("do.>", "", "a", true)]
    [InlineData("do.*", "", "a", true)]
    [InlineData("do.it", "do.it.a", "a", false)]
    [InlineData("", "do.it.a.*", "a.b", false)]
    [InlineData("", "do.it.a.*", "a", true)]
    [InlineData("do.it,do.it.b", "", "*", false)]
    [InlineData("do.it,do.it.*", "", ">", false)]
    [InlineData("do.it,do.it.>", "", "*", true)]
    [InlineData("do.it", "do.it.a.b", "*", true)]
    [InlineData("do.it", "do.it.a.b", ">", false)]
    public void NamingSomething_IsAllowedAsTheListsSay_AndWhereTheySayNothingOfIt(string allow, string deny, string name, bool isAllowed)
    {
        var permissions = Permissions(new UserPermissions { Publish = Lists(allow, deny) });
        Assert.Equal(isAllowed, permissions.AllowNaming("do.it"u8, Bytes("do.it." + name)));
    }

    [Fact]
    public void RememberedVerdicts_AreThoseOfTheRules_HoweverManySubjectsPushEachOtherOut()
    {
        var permissions = Permissions(new UserPermissions { Publish = Lists("even.*," + new string('x', 300), "") });
        for (var round = 0; round < 3; round++)
        {
            for (var i = 0; i < 2000; i++)
            {
                Assert.True(permissions.AllowPublish(Bytes($"even.{i}")));
                Assert.False(permissions.AllowPublish(Bytes($"odd.{i}")));
            }

            Assert.True(permissions.AllowPublish(Bytes(new string('x', 300))));
            Assert.False(permissions.AllowPublish(Bytes(new string('x', 301))));
        }
    }

    [Fact]
    public void Verdicts_AllocateNothingOnceWarm()
    {
        var permissions = Permissions(new UserPermissions { Publish = Lists("a.>", "a.secret.>") });
        byte[][] subjects = [.. Enumerable.Range(0, 1000).Select(static i => Bytes(string.Create(CultureInfo.InvariantCulture, $"a.{i:0000}")))];
        var allowed = Count(permissions, subjects) + Count(permissions, subjects);
        var before = GC.GetAllocatedBytesForCurrentThread();
        allowed += Count(permissions, subjects);
        Assert.Equal(0, GC.GetAllocatedBytesForCurrentThread() - before);
        Assert.Equal(3000, allowed);
    }

    [Fact]
    public void DeniedSubject_DoesNotReachASubscriptionWithWildcards()
    {
        var permissions = Permissions(new UserPermissions { Subscribe = Lists("", "a.secret,b.*.x") });
        Assert.True(permissions.AllowSubscribe("a.*"u8, default));
        Assert.False(Deliver(permissions, "a.secret"));
        Assert.True(Deliver(permissions, "a.open"));

        // Here the wildcards meet half way.
        Assert.True(permissions.AllowSubscribe("b.c.*"u8, default));
        Assert.False(Deliver(permissions, "b.c.x"));
        Assert.True(Deliver(permissions, "b.c.y"));
    }

    [Fact]
    public void DeniedGroup_DoesNotHideMessages()
    {
        var permissions = Permissions(new UserPermissions { Subscribe = Lists("", "a.b g") });
        Assert.True(permissions.AllowSubscribe("a.*"u8, default));
        Assert.True(Deliver(permissions, "a.b"));
    }

    [Fact]
    public void Request_MayBeAnsweredOnceByDefault_AndNothingElsePublished()
    {
        var permissions = Permissions(new UserPermissions { Responses = new ResponsePermission() });
        Assert.False(permissions.AllowPublish("inbox.1"u8));
        Assert.True(Deliver(permissions, "service", "inbox.1"));
        Assert.False(permissions.AllowPublish("inbox.2"u8));
        Assert.True(permissions.AllowPublish("inbox.1"u8));
        Assert.False(permissions.AllowPublish("inbox.1"u8));
    }

    [Fact]
    public void SecondRequestWithTheSameInbox_ResetsTheResponseCount()
    {
        var permissions = Permissions(new UserPermissions { Responses = new ResponsePermission { MaxMessages = 2 } });
        Deliver(permissions, "service", "inbox");
        Assert.True(permissions.AllowPublish("inbox"u8));
        Deliver(permissions, "service", "inbox");
        Assert.True(permissions.AllowPublish("inbox"u8));
        Assert.True(permissions.AllowPublish("inbox"u8));
        Assert.False(permissions.AllowPublish("inbox"u8));
    }

    [Fact]
    public void Request_MayBeAnsweredUntilItExpires()
    {
        var permissions = Permissions(new UserPermissions { Responses = new ResponsePermission { MaxMessages = -1, Expires = TimeSpan.FromSeconds(3) } });
        Deliver(permissions, "service", "inbox");
        _time.Advance(TimeSpan.FromSeconds(3));
        Assert.True(permissions.AllowPublish("inbox"u8));
        _time.Advance(TimeSpan.FromTicks(1));
        Assert.False(permissions.AllowPublish("inbox"u8));
    }

    [Fact]
    public void RequestWithoutLimits_MayBeAnsweredForEver()
    {
        var permissions = Permissions(new UserPermissions { Responses = new ResponsePermission { MaxMessages = -1, Expires = TimeSpan.FromSeconds(-1) } });
        Deliver(permissions, "service", "inbox");
        _time.Advance(TimeSpan.FromDays(100));
        for (var i = 0; i < 100; i++)
        {
            Assert.True(permissions.AllowPublish("inbox"u8));
        }
    }

    [Fact]
    public void Answer_MayGoWhereItIsDeniedOtherwise_AndTheListsHoldForTheRest()
    {
        var permissions = Permissions(new UserPermissions { Publish = Lists("log.>", "inbox.>"), Responses = new ResponsePermission() });
        Deliver(permissions, "service", "inbox.1");
        Assert.True(permissions.AllowPublish("inbox.1"u8));
        Assert.False(permissions.AllowPublish("inbox.1"u8));
        Assert.True(permissions.AllowPublish("log.x"u8));
    }

    [Fact]
    public void HiddenRequest_CannotBeAnswered()
    {
        var permissions = Permissions(new UserPermissions { Subscribe = Lists("", "service.secret"), Responses = new ResponsePermission() });
        permissions.AllowSubscribe("service.*"u8, default);
        Assert.False(Deliver(permissions, "service.secret", "inbox"));
        Assert.False(permissions.AllowPublish("inbox"u8));
    }

    [Fact]
    public void MoreRequestsThanCanBeRemembered_PushOutTheOldest()
    {
        var permissions = Permissions(new UserPermissions { Responses = new ResponsePermission() });
        for (var i = 0; i <= ExpectedReplies.MaxCount; i++)
        {
            Deliver(permissions, "service", $"inbox.{i}");
        }

        Assert.False(permissions.AllowPublish("inbox.0"u8));
        Assert.True(permissions.AllowPublish("inbox.1"u8));
        Assert.True(permissions.AllowPublish(Bytes($"inbox.{ExpectedReplies.MaxCount}")));
    }

    private static int Count(ConnectionPermissions permissions, byte[][] subjects)
    {
        var count = 0;
        foreach (var subject in subjects)
        {
            if (permissions.AllowPublish(subject))
            {
                count++;
            }
        }

        return count;
    }

    private static bool Deliver(ConnectionPermissions permissions, string subject, string replyTo = "") =>
        permissions.AllowDelivery(new PublishedMessage { Subject = Bytes(subject), ReplyTo = Bytes(replyTo) });

    private static SubjectPermissions Lists(string allow, string deny) => new() { Allow = List(allow), Deny = List(deny) };

    private static string[] List(string text) => text.Split(',', StringSplitOptions.RemoveEmptyEntries);

    private static byte[] Bytes(string text) => Encoding.ASCII.GetBytes(text);

    [Theory]
    [InlineData("$JS.API.>", "none", "INFO", true)]
    [InlineData("$JS.hub.API.>", "none", "INFO", true)]
    [InlineData(">", "$JS.API.>", "INFO", false)]
    [InlineData(">", "$JS.hub.API.>", "INFO", false)]
    [InlineData("$KV.>", "none", "$KV.b.k", true)]
    [InlineData("$JS.>", "none", "$KV.b.k", false)]
    [InlineData(">", "$OBJ.>", "$OBJ.b.k", false)]
    public void SubjectUnderTheOwnDomain_CountsUnderBothNames(string allow, string deny, string request, bool isAllowed)
    {
        var rules = new UserRules(new UserPermissions { Publish = new SubjectPermissions { Allow = [allow], Deny = [deny] } });
        var (permissions, subject) = (new ConnectionPermissions(rules, _time, domain: "hub"), Encoding.UTF8.GetBytes($"$JS.hub.API.{request}"));
        Assert.Equal((isAllowed, isAllowed), (permissions.AllowPublish(subject), permissions.Grants(subject)));
    }

    [Theory]
    [InlineData("secret")]
    [InlineData("$devices")]
    public void SubjectThatIsDenied_GetsNoRetainedValueByWayOfItsStream(string first)
    {
        var permissions = Permissions(new UserPermissions { Publish = new SubjectPermissions { Deny = [first + ".>"] } });
        Assert.Equal((false, true), (permissions.AllowPublish(Bytes($"$MQTT.rmsgs.{first}.x")), permissions.AllowPublish("$MQTT.rmsgs.open.x"u8)));
    }

    /// <summary>Some of these are white space for .NET, and characters like any other in a subject.</summary>
    [Fact]
    public void DenialOfAnyValidSubject_LeavesOthersOpen() =>
        Gen.OneOf("a", ".", "$", "/", "\0", "\f", "\v", "\u0085", "\u00a0", "\u2028", "\u3000", "\ufeff").Array[1, 4]
            .Select(static parts => string.Concat(parts)).Where(static entry => SubjectRules.IsValid(Encoding.UTF8.GetBytes(entry))).ForAll(entry =>
            {
                var denied = new SubjectPermissions { Deny = [entry] };
                var permissions = Permissions(new UserPermissions { Publish = denied, Subscribe = denied });
                Assert.False(permissions.AllowPublish(Encoding.UTF8.GetBytes(entry)));
                Assert.True(permissions.AllowPublish("other"u8) && permissions.AllowSubscribe("other"u8, []));
            });

    private ConnectionPermissions Permissions(UserPermissions permissions) => new(new UserRules(permissions), _time);
}
