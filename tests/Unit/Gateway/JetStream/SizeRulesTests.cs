using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Gateway.Settings;
using Bayou.Records;
using CsCheck;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>Configurations at the limits of their sizes, and beyond.</summary>
public sealed class SizeRulesTests
{
    private static readonly string[] Tokens = ["a", "a", "b", "*", ">", ""];
    private static readonly Gen<string> Token = Gen.Int[0, Tokens.Length - 1].Select(static index => Tokens[index]);

    [Theory]
    [InlineData("""{"name":"S","subjects":["LONG"]}""")]
    [InlineData("""{"name":"S","mirror":{"name":"O","filter_subject":"LONG"}}""")]
    [InlineData("""{"name":"S","sources":[{"name":"O","subject_transforms":[{"src":"LONG","dest":"b"}]}]}""")]
    [InlineData("""{"name":"S","sources":[{"name":"O","consumer":{"name":"c","deliver_subject":"LONG"}}]}""")]
    [InlineData("""{"name":"S","subject_transform":{"src":"S","dest":"LONG"}}""")]
    [InlineData("""{"name":"S","republish":{"src":"S","dest":"LONG"}}""")]
    public void SubjectOfAStream_HasALimit(string json) => AssertLimit(
        "subject is too long, maximum allowed is 65535", SizeRules.MaxSubjectBytes, length => json.Replace("LONG", new('a', length), StringComparison.Ordinal));

    [Theory]
    [InlineData("subjects", """{"name":"S","subjects":[LIST]}""", "\"s.#.*\"")]
    [InlineData("sources", """{"name":"S","sources":[LIST]}""", """{"name":"O","filter_subject":"s.#"}""")]
    [InlineData("subject transforms", """{"name":"S","mirror":{"name":"O","subject_transforms":[LIST]}}""", """{"src":"s.#","dest":"t"}""")]
    [InlineData("subject transforms", """{"name":"S","sources":[{"name":"O","subject_transforms":[LIST]}]}""", """{"src":"s.#","dest":"t"}""")]
    public void ListOfAStream_HasALimit(string name, string json, string item) => AssertLimit(
        $"too many {name}, maximum allowed is 10000",
        SizeRules.MaxListLength,
        count => json.Replace("LIST", string.Join(',', Numbered(item, count)), StringComparison.Ordinal));

    [Theory]
    [InlineData("tLIST", ".$1")]
    [InlineData("tLIST", ".{{partition(3)}}")]
    [InlineData("{{partition(3LIST)}}", ",1")]
    public void WildcardsOfADestination_HaveALimit(string destination, string use) => AssertLimit(
        "transform destination uses too many wildcards, maximum allowed is 256",
        SizeRules.MaxWildcardUses,
        count => $$"""{"name":"S","subject_transform":{"src":"*","dest":"{{destination}}"} }"""
            .Replace("LIST", string.Concat(Numbered(use, count)), StringComparison.Ordinal));

    [Fact]
    public void FiltersOfAConsumer_HaveLimits()
    {
        AssertLimit(SizeRules.MaxSubjectBytes, static length => new() { FilterSubject = new('a', length) });
        AssertLimit(SizeRules.MaxSubjectBytes, static length => new() { DeliverSubject = new('a', length) });
        AssertLimit(SizeRules.MaxListLength, static count => new() { FilterSubjects = [.. Numbered("s.#", count)] });

        static void AssertLimit(int limit, Func<int, ConsumerConfig> make)
        {
            Assert.Null(SizeRules.Check(make(limit), stored: null));
            Assert.Equal(10012, SizeRules.Check(make(limit + 1), stored: null)?.ErrorCode);
            Assert.Null(SizeRules.Check(make(limit + 1), stored: make(limit + 1)));
        }
    }

    /// <summary>Each layer has two streams that source both of the next, so the ways to the last layer double with each.</summary>
    [Fact]
    public void ChainOfSources_CostsOneLookupForEachStream()
    {
        const int layers = 40;
        var lookups = 0;
        Assert.Null(SourceRules.Check(InLayer("top", 0), name =>
        {
            Assert.InRange(++lookups, 1, 1 + (2 * layers));
            return name == "top" ? null : InLayer(name, name.Length);
        }));

        static StreamConfig InLayer(string name, int layer) =>
            new() { Name = name, Sources = layer == layers ? null : [new() { Name = new('a', layer + 1) }, new() { Name = new('b', layer + 1) }] };
    }

    /// <summary>The patterns include invalid ones, with empty tokens or a <c>&gt;</c> before the end.</summary>
    [Fact]
    public void ListOfPatterns_AnswersAsAComparisonOfEachPair() =>
        Token.Array[1, 4].Select(static tokens => string.Join('.', tokens)).Array[1, 8].SampleMany(static patterns =>
        {
            var list = new PatternList(patterns);
            foreach (var (index, pattern) in patterns.Index())
            {
                Assert.Equal(patterns.Skip(index + 1).FirstOrDefault(later => Wildcards.Overlap(pattern, later)), list.FindLaterOverlap(index));
                Assert.Equal(patterns.Where((other, place) => place != index && Wildcards.Covers(other, pattern)).Any(), list.IsCovered(index));
                var (some, others) = (patterns[..index], patterns[index..]);
                Assert.Equal(some.Any(one => others.Any(other => Wildcards.Overlap(one, other))), SubjectNames.Overlap(some, others));
            }
        });

    /// <summary>A size at the limit is taken. One beyond it is refused, unless the stream has it already.</summary>
    private static void AssertLimit(string reason, int limit, Func<int, string> make)
    {
        var (fitting, large) = (Configurations.Read<StreamConfig>(make(limit)), Configurations.Read<StreamConfig>(make(limit + 1)));
        var (limits, error) = (new JetStreamLimits(), ApiErrors.StreamInvalidConfig(reason));
        Assert.Null(StreamRules.Create("S", fitting, limits, out var stored));
        Assert.Equal(error, StreamRules.Create("S", large, limits, out _));
        Assert.Equal(error, StreamRules.Update(stored, large, limits, Configurations.NoConsumers, out _));
        Assert.Null(StreamRules.Update(StreamRules.WithDefaults(large, limits), large, limits, Configurations.NoConsumers, out _));
    }

    private static IEnumerable<string> Numbered(string item, int count) =>
        Enumerable.Range(0, count).Select(number => item.Replace("#", $"{number}", StringComparison.Ordinal));
}
