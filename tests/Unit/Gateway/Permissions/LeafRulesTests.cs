using System.Text;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Settings;
using Xunit;

namespace Bayou.Unit.Gateway.Permissions;

public sealed class LeafRulesTests
{
    [Theory]
    [InlineData("$MQTT.msgs.open.a", true)]
    [InlineData("$MQTT.msgs.secret.a", false)]
    public void TheCopyOfAnMqttMessage_PassesOnlyWhereTheMessageDoes(string subject, bool passes)
    {
        var denied = new SubjectPermissions { Deny = ["secret.>"] };
        var rules = new LeafRules(denied, new UserPermissions { Publish = denied }, new PeerFence([], []), hasDialed: true);
        var bytes = Encoding.UTF8.GetBytes(subject);
        Assert.Equal((passes, !passes), (rules.MaySend(bytes, queueGroup: []), rules.IsKeptOut(bytes)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void AnswersToImports_PassAnAllowList_OnlyTowardsTheServerThatWasDialed(bool hasDialed)
    {
        var rules = new LeafRules(new SubjectPermissions { Allow = ["ok.>"] }, new UserPermissions(), new PeerFence([], []), hasDialed);
        Assert.Equal(hasDialed, rules.MaySend("_R_.a.b"u8, queueGroup: []));
    }
}
