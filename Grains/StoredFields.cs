using Google.Protobuf;

namespace Bayou.Grains;

/// <summary>Conversions that the generated codecs use for a field whose type protobuf lacks.</summary>
internal static class StoredFields
{
    public static long ToTicks(TimeSpan duration) => duration.Ticks;

    public static TimeSpan ToDuration(long ticks) => TimeSpan.FromTicks(ticks);

    public static ByteString ToByteString(byte[] bytes) => ByteString.CopyFrom(bytes);

    public static byte[] ToBytes(ByteString bytes) => bytes.ToByteArray();
}
