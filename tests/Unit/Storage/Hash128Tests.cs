using System.Buffers.Binary;
using System.IO.Hashing;
using Bayou.Storage;
using Xunit;

namespace Bayou.Unit.Storage;

public sealed class Hash128Tests
{
    [Fact]
    public void Bytes_AreThoseOfTheNumberThatReleasedServersStored()
    {
        var (number, hash) = (XxHash128.HashToUInt128("orders"u8), Hash128.Of("orders"u8));
        var (expected, written) = (new byte[2 * Hash128.Bytes], new byte[2 * Hash128.Bytes]);
        BinaryPrimitives.WriteUInt128LittleEndian(expected, number);
        BinaryPrimitives.WriteUInt128BigEndian(expected.AsSpan(Hash128.Bytes), number);

        hash.WriteLittleEndian(written);
        hash.WriteBigEndian(written.AsSpan(Hash128.Bytes));

        Assert.Equal(expected, written);
        Assert.Equal(hash, Hash128.ReadLittleEndian(expected));
        Assert.Equal((ulong)number, hash.Lower);
    }

    [Fact]
    public void AppendedParts_HaveTheHashOfTheWhole()
    {
        var appended = new XxHash128();
        appended.Append("ord"u8);
        appended.Append("ers"u8);

        Assert.Equal(Hash128.Of("orders"u8), Hash128.Of(appended));
    }
}
