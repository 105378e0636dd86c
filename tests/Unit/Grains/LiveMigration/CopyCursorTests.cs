using Bayou.Grains.LiveMigration;
using Bayou.Import;
using Xunit;

namespace Bayou.Unit.Grains.LiveMigration;

[Trait("Features", "J3")]
public sealed class CopyCursorTests
{
    private const long Newest = 70;

    private readonly CopyCursor _cursor = new(last: 4, timestamp: Newest);

    public CopyCursorTests() => _cursor.OnSubscribed();

    [Fact]
    public void Messages_AreTakenInOrderAndOnce()
    {
        Assert.Equal(4UL, _cursor.From);
        Assert.Equal(CursorVerdict.Ignore, _cursor.Take(4, Newest));
        Assert.Equal(CursorVerdict.Append, _cursor.Take(5, Newest + 1));
        Assert.Equal(CursorVerdict.Append, _cursor.Take(6, Newest + 1));
        Assert.Equal(CursorVerdict.Ignore, _cursor.Take(5, Newest + 1));
        Assert.Equal((7UL, 6UL), (_cursor.Next, _cursor.From));
    }

    [Fact]
    public void MessageThatGotLostOnItsWay_IsAskedForAgain()
    {
        Assert.Equal(CursorVerdict.Append, _cursor.Take(5, Newest + 1));
        Assert.Equal(CursorVerdict.AskAgain, _cursor.Take(7, Newest + 1));
        Assert.Equal(6UL, _cursor.Next);
        _cursor.OnSubscribed();
        Assert.Equal([CursorVerdict.Append, CursorVerdict.Append], [_cursor.Take(6, Newest + 1), _cursor.Take(7, Newest + 1)]);
        Assert.Equal(CursorVerdict.AskAgain, _cursor.Take(9, Newest + 1));
    }

    /// <summary>The other server may have dropped more by the time it is asked again.</summary>
    [Fact]
    public void MessageThatIsNotThereTheSecondTime_IsGone()
    {
        Assert.Equal(CursorVerdict.AskAgain, _cursor.Take(100, Newest + 1));
        _cursor.OnSubscribed();
        Assert.Equal(CursorVerdict.Ignore, _cursor.Take(4, Newest));
        Assert.Equal(CursorVerdict.AppendBehindGap, _cursor.Take(103, Newest + 1));
        Assert.Equal(CursorVerdict.Append, _cursor.Take(104, Newest + 1));
    }

    [Fact]
    public void NewMessageUnderAnOldNumber_IsOfAnotherServer() => Assert.Throws<SourceException>(() => _cursor.Take(4, Newest + 1));

    [Fact]
    public void EmptyChannel_IsCopiedFromTheFirstMessageOn() => Assert.Equal((1UL, 1UL), (new CopyCursor(0, 0).Next, new CopyCursor(0, 0).From));
}
