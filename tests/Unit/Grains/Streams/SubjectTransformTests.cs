using System.Text;
using Bayou.Grains.Shared.Transforms;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

/// <summary>Subject transforms beside those of nats-server 2.10.27.</summary>
public sealed class SubjectTransformTests
{
    [Theory]
    [InlineData("a.*", "b.$x", "b.$x"), InlineData("a.>", "b.>", "b.>"), InlineData("a.*", "$1.c", "*.c"), InlineData("a.*", "b.{{split(1,-)}}.c", "b.>")]
    public void Results_AreCoveredUpToTheFirstFunctionThatSplits(string source, string destination, string expected)
    {
        Assert.Null(SubjectTransform.Parse(source, destination, out var transform));
        Assert.Equal(expected, transform!.Results);
    }

    [Theory]
    [InlineData("a.*.*", "a.{{partition(8,1,2)}}.{{wildcard(1)}}.{{wildcard(2)}}", "a.x.y", "a.2.x.y")]
    [InlineData("a.*.*", "a.{{partition(8,1,2)}}.{{wildcard(1)}}.{{wildcard(2)}}", "a.null.5f3c", "a.5.null.5f3c")]
    [InlineData("a.*.*", "a.{{partition(8,1,2)}}.{{wildcard(1)}}.{{wildcard(2)}}", "a.x", "a.x")]
    [InlineData("a.*.*", "a.{{partition(8,1,2)}}.{{wildcard(1)}}.{{wildcard(2)}}", "a.x.y.z", "a.x.y.z")]
    [InlineData("a.*.*", "a.{{ Partition( 10 , 2 ) }}.$2.$1", "a.x.y", "a.6.y.x")]
    [InlineData("a.*.*", "a.{{ Partition( 10 , 2 ) }}.$2.$1", "a.q.ü", "a.0.ü.q")]
    [InlineData("a.*", "b.$1.$x", "a.x", "b.x.$x")]
    [InlineData("a.*.>", "b.$1.>", "a.x.y.z", "b.x.y.z")]
    [InlineData("a.*.>", "b.$1.>", "a.x", "a.x")]
    [InlineData(">", "b.>", "a.x.y", "b.a.x.y")]
    [InlineData("a.>", "b.c.>", "a.x.y", "b.c.x.y")]
    [InlineData("", "b.>", "a.x", "b.a.x")]
    [InlineData(">", ">", "a.x", "a.x")]
    [InlineData("a.b", "c", "a.b", "c")]
    [InlineData("a.b", "c", "a.c", "a.c")]
    [InlineData("a.*", "c", "a.b", "c")]
    [InlineData("a.*", "s.{{splitFromLeft(1,3)}}", "a.12345", "s.123.45")]
    [InlineData("a.*", "s.{{splitFromLeft(1,3)}}", "a.123", "s.123")]
    [InlineData("a.*", "s.{{splitFromLeft(1,3)}}", "a.12", "s.12")]
    [InlineData("a.*", "s.{{SplitFromRight(1,3)}}", "a.12345", "s.12.345")]
    [InlineData("a.*", "s.{{SplitFromRight(1,3)}}", "a.123", "s.123")]
    [InlineData("a.*", "s.{{sliceFromLeft(1,2)}}", "a.12345", "s.12.34.5")]
    [InlineData("a.*", "s.{{sliceFromLeft(1,2)}}", "a.1234", "s.12.34")]
    [InlineData("a.*", "s.{{sliceFromLeft(1,2)}}", "a.12", "s.12")]
    [InlineData("a.*", "s.{{SliceFromRight(1, 2)}}.e", "a.12345", "s.1.23.45.e")]
    [InlineData("a.*", "s.{{SliceFromRight(1, 2)}}.e", "a.1234", "s.12.34.e")]
    [InlineData("a.*", "s.{{SliceFromRight(1, 2)}}.e", "a.1", "s.1.e")]
    [InlineData("a.*", "s.{{split(1,-)}}", "a.x-y", "s.x.y")]
    [InlineData("a.*", "s.{{split(1,-)}}", "a.-x--y-", "s.x.y")]
    [InlineData("a.*", "s.{{split(1,-)}}", "a.x", "s.x")]
    [InlineData("a.*", "s.{{split(1,-)}}", "a.x-", "s.x")]
    [InlineData("a.*", "s.{{split(1,-)}}", "a.--", "s.")]
    [InlineData("a.*", "s.{{split(1,ab)}}", "a.xabyab", "s.x.y")]
    [InlineData("a.*", "s.{{left(1,2)}}.{{right(1,2)}}", "a.12345", "s.12.45")]
    [InlineData("a.*", "s.{{left(1,2)}}.{{right(1,2)}}", "a.1", "s.1.1")]
    [InlineData("a.*", "s.{{left(1,0)}}", "a.12345", "s.12345")]
    [InlineData("a.*", "s.{{split(1,)}}", "a.xyz", "s.x.y.z")]
    [InlineData("a.*", "s.{{wildcard(1)}", "a.x", "s.{{wildcard(1)}")]
    [InlineData("a.*", "s.{{}}", "a.x", "s.{{}}")]
    public void Subject_IsTransformed(string source, string destination, string subject, string expected)
    {
        Assert.Null(SubjectTransform.Parse(source, destination, out var transform));
        var published = Encoding.UTF8.GetBytes(subject);
        Assert.Equal(expected, Encoding.UTF8.GetString(transform!.TryApply(published, out var transformed) ? transformed : published));
    }

    [Theory]
    [InlineData("a.*", "s.{{wildcard(2)}}", "invalid mapping destination: wildcard index out of range in {{wildcard(2)}}: [2]")]
    [InlineData("a.*", "s.$2", "invalid mapping destination: wildcard index out of range in $2: [2]")]
    [InlineData("a.b", "s.$1", "invalid mapping destination: wildcard index out of range in $1")]
    [InlineData("a.>", "s.$1.>", "invalid mapping destination: wildcard index out of range in $1: [1]")]
    [InlineData("a.>", "s.b", "invalid subject")]
    [InlineData("a.b", "s.>", "invalid subject")]
    [InlineData("a.*", "s.*", "invalid subject")]
    [InlineData("a..b", "s", "invalid subject")]
    [InlineData("a.*", "s.", "invalid subject")]
    [InlineData("a.*", "s.{{partition()}}", "invalid mapping destination: not enough arguments passed to the function in {{partition()}}")]
    [InlineData("a.*", "s.{{partition(x,1)}}", "invalid mapping destination: function argument is invalid or in the wrong format in {{partition(x,1)}}")]
    [InlineData("a.*", "s.{{partition(3,x)}}", "invalid mapping destination: function argument is invalid or in the wrong format in {{partition(3,x)}}")]
    [InlineData("a.*", "s.{{partition(3,1,2)}}", "invalid mapping destination: wildcard index out of range in {{partition(3,1,2)}}: [2]")]
    [InlineData("a.*", "s.{{wildcard()}}", "invalid mapping destination: not enough arguments passed to the function in {{wildcard()}}")]
    [InlineData("a.*", "s.{{wildcard(1,2)}}", "invalid mapping destination: too many arguments passed to the function in {{wildcard(1,2)}}")]
    [InlineData("a.*", "s.{{wildcard(x)}}", "invalid mapping destination: function argument is invalid or in the wrong format in {{wildcard(x)}}")]
    [InlineData("a.*", "s.{{left(1)}}", "invalid mapping destination: not enough arguments passed to the function in {{left(1)}}")]
    [InlineData("a.*", "s.{{left(1,2,3)}}", "invalid mapping destination: too many arguments passed to the function in {{left(1,2,3)}}")]
    [InlineData("a.*", "s.{{left(1,x)}}", "invalid mapping destination: function argument is invalid or in the wrong format in {{left(1,x)}}")]
    [InlineData("a.*", "s.{{split(1)}}", "invalid mapping destination: not enough arguments passed to the function in {{split(1)}}")]
    [InlineData("a.*", "s.{{split(1,a b)}}", "invalid mapping destination: function argument is invalid or in the wrong format in {{split(1,a b)}}")]
    [InlineData("a.*", "s.{{WILDCARD(1)}}", "invalid mapping destination: unknown function in {{WILDCARD(1)}}")]
    [InlineData("a.*", "s.{{wildcard 1}}", "invalid mapping destination: unknown function in {{wildcard 1}}")]
    [InlineData("a.*", "s.{{split(1,-,x)}}", "invalid mapping destination: too many arguments passed to the function in {{split(1,-,x)}}")]
    public void Transform_ThatMakesNoSense_IsRefused(string source, string destination, string expected) =>
        Assert.Equal(expected, SubjectTransform.Parse(source, destination, out _));

    /// <summary>For these, nats-server takes the first token of the subject, or divides by zero.</summary>
    [Theory]
    [InlineData("s.{{wildcard(0)}}")]
    [InlineData("s.{{partition(0,1)}}")]
    public void Number_BelowOne_IsRefused(string destination) => Assert.NotNull(SubjectTransform.Parse("a.*", destination, out _));
}
