using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.MirrorsAndSources;
using Xunit;

namespace Bayou.Unit.Grains.MirrorsAndSources;

public sealed class CopyStepTests
{
    private readonly CopyStep _step = new(last: 9);

    /// <summary>Offers 1, 3, 4 and 6 to the stream, and sets 2 and 5 aside.</summary>
    public CopyStepTests()
    {
        foreach (var sequence in (ulong[])[1, 3, 4, 6])
        {
            _step.Take(new StoredMessage(sequence, 0, "a", [], []));
        }

        _step.SetAside(2, "too large");
        _step.SetAside(5, "too large");
    }

    [Fact]
    public void Duplicates_ArePassedOver_AndNotReportedAsStored()
    {
        _step.Settle([new(3, PublishRefusal.Duplicate)]);
        Assert.Equal((9ul, 6ul, 4ul, false), (_step.After, _step.PassedTo, _step.LastStored!.Sequence, _step.IsHeldUp));
        Assert.Equal([new(1, 1), new SequenceRange(3, 4)], _step.StoredUpTo(ulong.MaxValue));
        Assert.Equal([new(1, 1), new SequenceRange(3, 3)], _step.StoredUpTo(3));
    }

    [Theory]
    [InlineData(PublishRefusal.TooManyMessages, true)]
    [InlineData(PublishRefusal.SourceRemoved, false)]
    public void RefusedMessage_ComesAgain_WithAllBehindIt(PublishRefusal reason, bool isHeldUp)
    {
        _step.Settle([new(2, reason), new(3, reason)]);
        Assert.Equal((3ul, 2ul, 3ul, isHeldUp), (_step.After, _step.PassedTo, _step.LastStored!.Sequence, _step.IsHeldUp));
        Assert.Equal([2], _step.Aside.Select(static message => message.Sequence));
    }

    [Fact]
    public void MessageForABrokenCounter_IsSetAside_AndThoseBehindItComeAgain()
    {
        _step.Settle([new(2, PublishRefusal.CounterBroken), new(3, PublishRefusal.CounterBroken)]);
        Assert.Equal((4ul, 4ul, false), (_step.After, _step.PassedTo, _step.IsHeldUp));
        Assert.Equal([2, 4], _step.Aside.Select(static message => message.Sequence));
    }
}
