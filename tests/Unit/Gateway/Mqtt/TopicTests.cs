using System.Buffers;
using System.Text;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Records;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Gateway.Mqtt;

public sealed class TopicTests
{
    private static readonly string[] Pieces = ["/", "/", ".", " ", "\u00A0", "\U0001F600", "*", ">", "2", "0", "A", "$", "ü"];

    [Theory]
    [InlineData("a/b", "a.b"), InlineData("/a", "/.a"), InlineData("a/", "a./"), InlineData("a//b", "a./.b"), InlineData("/", "/./")]
    [InlineData("a.b/c", "a//b.c"), InlineData("a b", "a/20b"), InlineData("*/>/a*", "/2A./3E.a*")]
    public void Topic_HasTheSubjectThatNatsServerGivesItOrAnEscapedOne(string topic, string subject) =>
        Assert.Equal(subject, Encoding.UTF8.GetString(TopicNames.ToSubject(Encoding.UTF8.GetBytes(topic))!));

    [Fact]
    public void AnyTopic_IsALiteralSubjectAndComesBackUnchanged()
    {
        var random = new Random(TestSeed.Value);
        for (var round = 0; round < 20_000; round++)
        {
            var topic = Encoding.UTF8.GetBytes(string.Concat(random.GetItems(Pieces, random.Next(1, 7))));
            var subject = TopicNames.ToSubject(topic)!;
            var back = new byte[subject.Length];

            Assert.True(SubjectRules.IsValidLiteral(subject), Encoding.UTF8.GetString(subject));
            Assert.Equal(topic, back[..TopicNames.WriteTopic(subject, back)]);
        }
    }

    /// <summary>Otherwise a second subject of a topic would get past the permissions and filters that name the first.</summary>
    [Fact]
    public void AnySubject_HasItsOwnTopicOrNone()
    {
        var (random, topicCount) = (new Random(TestSeed.Value), 0);
        for (var round = 0; round < 20_000; round++)
        {
            var subject = Encoding.UTF8.GetBytes(string.Concat(random.GetItems(["/", "/", ".", "20", "2A", "3E", "09", "a", "ü"], random.Next(1, 7))));
            var topic = new byte[subject.Length];
            if (SubjectRules.IsValidLiteral(subject) && TopicNames.WriteTopic(subject, topic) is > 0 and var length)
            {
                Assert.Equal(Encoding.UTF8.GetString(subject), Encoding.UTF8.GetString(TopicNames.ToSubject(topic.AsSpan(0, length))!));
                topicCount++;
            }
        }

        Assert.InRange(topicCount, 1000, 20_000);
    }

    /// <summary>The library of Mosquitto takes a packet with such a character for malformed.</summary>
    [Theory, InlineData(0x01), InlineData(0x09), InlineData(0x7F), InlineData(0x9F), InlineData(0xFDD0), InlineData(0xFFFE), InlineData(0x10FFFF)]
    public void ControlCharacterOfANatsClient_ReachesNoDevice(int character)
    {
        var text = Encoding.UTF8.GetBytes($"a{char.ConvertFromUtf32(character)}b");
        var (subject, properties) = (TopicNames.ToSubject(text)!, new ArrayBufferWriter<byte>());
        Assert.Equal(0, TopicNames.WriteTopic(subject, new byte[subject.Length]));
        MessageProperties.WriteProperties([.. "NATS/1.0\r\nk: "u8, .. text, .. "\r\n\r\n"u8], replyTo: subject, age: 0, properties);
        Assert.Equal(0, properties.WrittenCount);
    }

    [Theory, InlineData(65_535, 65_535), InlineData(65_536, 0)]
    public void LimitOfATopic_HoldsForItsOwnLength_NotForThatOfItsSubject(int length, int written)
    {
        var subject = TopicNames.ToSubject(Encoding.ASCII.GetBytes(new string(' ', length)))!;

        Assert.Equal(written, TopicNames.WriteTopic(subject, new byte[subject.Length]));
    }

    [Fact]
    public void Index_FindsThePatternsThatMatch_AndIsEmptyOnceAllAreRemoved()
    {
        var (random, index) = (new Random(TestSeed.Value), new PatternTree<string>());
        string[] patterns = [.. Enumerable.Range(0, 200).Select(_ => Draw("a", "$b", "*") + (random.Next(3) == 0 ? ".>" : "")).Append(">").Distinct()];
        Array.ForEach(patterns, pattern => index.Add(pattern, pattern));
        for (var round = 0; round < 500; round++)
        {
            var (subject, found) = (Draw("a", "$b", "c"), new List<string>());
            TopicFilter.FindMatches(index, subject, found);

            Assert.Equal(
                patterns.Where(pattern => TopicFilter.Matches(Encoding.UTF8.GetBytes(pattern), Encoding.UTF8.GetBytes(subject))).Order(StringComparer.Ordinal),
                found.Order(StringComparer.Ordinal));
        }

        Array.ForEach(patterns, pattern => index.Remove(pattern, pattern));
        Assert.True(index.IsEmpty);

        string Draw(params string[] tokens) => string.Join('.', random.GetItems(tokens, random.Next(1, 5)));
    }
}
