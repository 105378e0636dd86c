using System.Text;
using Bayou.Gateway.Routing;
using Bayou.Records;
using Xunit;

namespace Bayou.Unit.Gateway.Accounts;

public sealed class SubjectRenamingTests
{
    [Theory]
    [InlineData("a.b", "a.b", "a.b", "a.b")]
    [InlineData("a.>", "a.>", "a.x.y", "a.x.y")]
    [InlineData("a.b", "c", "a.b", "c")]
    [InlineData("a.*", "b.*", "a.x", "b.x")]
    [InlineData("a.*.*", "$2.b.$1", "a.x.y", "y.b.x")]
    [InlineData("*.*.*", "$2.$3.$1", "x.y.z", "y.z.x")]
    [InlineData("a.>", "in.a.>", "a.x.y", "in.a.x.y")]
    [InlineData("a.*.>", "b.$1.>", "a.x.y.z", "b.x.y.z")]
    [InlineData("a.*.*", "b.{{wildcard(2)}}.{{Wildcard(1)}}", "a.x.y", "b.y.x")]
    [InlineData("a.*", "b.$1.$1", "a.x", "b.x.x")]
    [InlineData("a.b", "c.*", "a.b", "c.*")]
    [InlineData("a.b", "c.>", "a.b", "c.>")]
    [InlineData("a.{{split(1,-)}}.WEST.*", "b.*", "a.{{split(1,-)}}.WEST.x-y", "b.x-y")]
    [InlineData("a.*.{{sliceFromLeft(1,2)}}", "b.$1", "a.wxyz.{{sliceFromLeft(1,2)}}", "b.wxyz")]
    [InlineData("$JS.{{random(9)}}.$01.*", "b.*", "$JS.{{random(9)}}.$01.x", "b.x")]
    public void Names_LeadThereAndBack(string there, string here, string subject, string expected)
    {
        Assert.Null(SubjectRenaming.Parse(there, here, out var renaming));
        Assert.True(renaming!.TryBring(Encoding.UTF8.GetBytes(subject), out var brought));
        Assert.Equal(expected, Encoding.UTF8.GetString(brought));
        Assert.True(renaming.TrySend(brought, out var sent));
        Assert.Equal(subject, Encoding.UTF8.GetString(sent));
    }

    [Theory]
    [InlineData("a.*", "b")]
    [InlineData("a.*.*", "b.$1")]
    [InlineData("a.*", "b.$2")]
    [InlineData("a.>", "b")]
    [InlineData("a..b", "b")]
    [InlineData("a", "b.{{wildcard( 1 )}}")]
    [InlineData("a", "b.{{wildcard(\r\n1)}}")]
    public void NamesThatLeadNowhere_AreRefused(string there, string here) => Assert.NotNull(SubjectRenaming.Parse(there, here, out _));

    [Theory]
    [InlineData("a.b", "a.b", "a.b")]
    [InlineData("a.b", "a.c", null)]
    [InlineData("a.*", "*.b", "a.b")]
    [InlineData("a.*", "a.*", "a.*")]
    [InlineData(">", "a.*", "a.*")]
    [InlineData("a.*.c", "a.>", "a.*.c")]
    [InlineData("*.b.>", "a.>", "a.b.>")]
    [InlineData("a", "a.>", null)]
    [InlineData("a.b", "a", null)]
    public void WhatTwoPatternsShare_IsAPattern(string one, string other, string? expected)
    {
        Assert.Equal(expected, Wildcards.Intersect(one, other));
        Assert.Equal(expected, Wildcards.Intersect(other, one));
    }
}
