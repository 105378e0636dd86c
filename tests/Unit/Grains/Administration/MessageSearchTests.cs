using System.Text;
using Bayou.Grains.Administration;
using Bayou.Grains.Interfaces.Administration;
using Xunit;

namespace Bayou.Unit.Grains.Administration;

/// <summary>Messages that an operator is shown, of a channel that lacks 21 to 30. Each says "order" and its sequence.</summary>
public sealed class MessageSearchTests
{
    private const ulong End = 5_000_001;

    private long _read;

    [Theory]
    [InlineData(11, End, "4999996 4999997 4999998 4999999 5000000")]
    [InlineData(11, 33, "18 19 20 31 32")]
    [InlineData(11, 28, "16 17 18 19 20")]
    [InlineData(11, 13, "11 12")]
    [InlineData(11, 11, "")]
    public async Task Last_five_are_taken_without_the_gaps_and_few_others_are_read(ulong first, ulong end, string expected)
    {
        var (found, next) = await Search().FindLastAsync(first, end);
        Assert.Equal((expected, null), (Sequences(found), next));
        Assert.InRange(_read, 0, 15);
    }

    [Theory]
    [InlineData(18, End, "18 19 20 31 32")]
    [InlineData(22, End, "31 32 33 34 35")]
    [InlineData(4_999_999, End, "4999999 5000000")]
    [InlineData(ulong.MaxValue, End, "")]
    [InlineData(12, 13, "12")]
    public async Task First_five_are_taken_without_the_gaps(ulong first, ulong end, string expected)
    {
        var (found, next) = await Search().FindFirstAsync(first, end);
        Assert.Equal((expected, null), (Sequences(found), next));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Long_search_stops_and_goes_on_without_missing_a_message(bool isBackwards)
    {
        var (found, requests) = (new List<ShownMessage>(), 0);
        for (ulong? next = isBackwards ? 4000ul : 11ul; next is { } from; requests++)
        {
            var search = Search("333.", size: 50_000);
            (var some, next) = await (isBackwards ? search.FindLastAsync(11, from) : search.FindFirstAsync(from, 4000));
            found.InsertRange(isBackwards ? 0 : found.Count, some);
        }

        Assert.Equal("333 1333 2333 3333", Sequences(found));
        Assert.InRange(requests, 3, 8);
    }

    [Fact]
    public async Task Text_is_found_in_any_case() => Assert.Equal("17", Sequences((await Search("ORDER 17.").FindLastAsync(11, 200)).Found));

    [Fact]
    public async Task Search_among_huge_messages_gets_on()
    {
        var (found, next) = await Search(size: 6 << 20, limit: 100).FindLastAsync(31, 1000);
        Assert.Equal(999ul, found[^1].Sequence);
        Assert.Equal(found[0].Sequence, next);
    }

    private static string Sequences(IEnumerable<ShownMessage> messages) => string.Join(' ', messages.Select(static message => message.Sequence));

    private MessageSearch Search(string? text = null, int size = 10, int limit = 5) => new(new MessageSelection { Limit = limit, Text = text }, (first, end) =>
    {
        var (next, messages) = (Math.Min(first + 7, end), new List<ShownMessage>());
        for (var sequence = first; sequence < next; sequence++)
        {
            if (sequence is < 21 or > 30)
            {
                messages.Add(new ShownMessage(sequence, default, size, Encoding.UTF8.GetBytes($"order {sequence}.")));
            }
        }

        _read += messages.Count;
        return Task.FromResult<(IReadOnlyList<ShownMessage>, ulong)>((messages, next));
    });
}
