using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Loading;
using Bayou.Records;
using Bayou.Records.Encryption;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

/// <summary>A restored stream beside its backup of three messages, which count 41 bytes each.</summary>
public sealed class LoadComparisonTests
{
    private static readonly StreamSettings Orders = new() { Name = "ORDERS", Subjects = ["o"], Config = """{"name":"ORDERS"}"""u8.ToArray() };

    private readonly LoadComparison _comparison = new();

    public LoadComparisonTests()
    {
        for (var sequence = 1UL; sequence <= 3; sequence++)
        {
            _comparison.Count(new StoredMessage(sequence, Timestamp: 1, "o", [], new byte[10]));
        }
    }

    [Theory]
    [InlineData(2, 3)]
    [InlineData(4, 3)]
    [InlineData(3, 4)]
    public void StreamWithOtherMessages_IsRefused(int messages, int last) => Assert.Throws<InvalidDataException>(
        () => _comparison.CompareLoaded(Orders, new LoadEnd(3, 1), Held(messages) with { LastSequence = (ulong)last }));

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public void StreamUnderAKey_IsComparedByItsPlainContents(byte stored, bool isEqual)
    {
        using var cipher = new PayloadCipher("new", CipherKind.Aes);
        var encryption = RecordEncryption.OfPayloads(cipher);
        var (digest, builder) = (new LoadDigest(encryption, hasSubjects: true), new RecordBatchBuilder(encryption));
        digest.Advance(timestamp: 1);
        digest.AddGiven(new StoredMessage(1, Timestamp: 1, "o", [], [0]), headers: []);
        NewRecord.Check("o"u8, replyTo: [], messageId: [], headers: [], [stored], isEncrypted: false, out var added);
        builder.Add(added);
        var bytes = builder.Build(producerId: 0, batchNumber: 0);
        RecordBatchStamp.Apply(bytes, 1, 1, term: 1, accountedBytes: 0);
        Assert.Equal(RecordBatchError.None, RecordBatch.TryRead(bytes, out var batch));
        foreach (var record in batch)
        {
            digest.AddStored(record);
        }

        var refusal = Xunit.Record.Exception(() => _comparison.CompareLoaded(Orders, new LoadEnd(3, 1), Held(3), digest));
        Assert.Equal(isEqual, refusal is not InvalidDataException);
    }

    [Fact]
    public void WhatTheBackupLacks_AndWhatLimitsRemove_IsSaid()
    {
        _comparison.CompareLoaded(Orders, new LoadEnd(3, 1) { Messages = 4 }, Held(3));
        _comparison.CompareLimited(Held(1));
        Assert.Equal(1, _comparison.Messages);
        Assert.Equal(
            ["The backup has 3 messages, although the stream had 4.", "Its limits have removed 2 of 3 messages, and the first is now 3."],
            _comparison.Differences);
    }

    [Fact]
    public void LimitThatOnlyGrowthExceeds_IsRaisedOrRefused()
    {
        var (full, grown) = (Orders with { MaxBytes = 123 }, Held(3) with { Bytes = 124 });
        Assert.Throws<InvalidDataException>(() => _comparison.MakeRoom(full, grown, largestLimit: null));
        Assert.Throws<InvalidDataException>(() => _comparison.MakeRoom(full, grown, largestLimit: 123));
        var raised = _comparison.MakeRoom(full, grown, largestLimit: 124);
        Assert.Equal(124, raised.MaxBytes);
        Assert.Equal("""{"name":"ORDERS","max_bytes":124}"""u8, raised.Config);

        // A limit that the backup itself exceeds is its owner's choice.
        Assert.Equal(100, _comparison.MakeRoom(Orders with { MaxBytes = 100 }, Held(3), largestLimit: null).MaxBytes);
    }

    [Fact]
    public void Mark_IsKnownToItsLoaderAlone()
    {
        var mark = new LoaderMark();
        var marked = mark.PutOn(Orders);
        Assert.True(mark.IsOn(marked) && LoaderMark.IsAnyOn(marked));
        Assert.False(new LoaderMark().IsOn(marked) || LoaderMark.IsAnyOn(Orders));
    }

    private static StreamStats Held(int messages) =>
        new() { Messages = messages, Bytes = (ulong)messages * 41, FirstSequence = 4 - (ulong)Math.Min(3, messages), LastSequence = 3 };
}
