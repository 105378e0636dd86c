using System.Text;

namespace Bayou.Workloads.Clients.Mqtt;

/// <summary>Joins the fields of a packet.</summary>
internal sealed class PacketBuilder
{
    private readonly List<byte> _bytes = [];

    /// <summary>Adds a number of so many bytes, the highest first.</summary>
    public PacketBuilder Number(long value, int length)
    {
        for (var shift = 8 * (length - 1); shift >= 0; shift -= 8)
        {
            _bytes.Add((byte)(value >> shift));
        }

        return this;
    }

    public PacketBuilder VarInt(long value) => value < 128 ? Number(value, 1) : Number(value | 128, 1).VarInt(value >> 7);

    public PacketBuilder Bytes(ReadOnlySpan<byte> bytes)
    {
        _bytes.AddRange(bytes);
        return this;
    }

    public PacketBuilder Binary(ReadOnlySpan<byte> bytes) => Number(bytes.Length, 2).Bytes(bytes);

    public PacketBuilder Text(string text) => Binary(Encoding.UTF8.GetBytes(text));

    /// <summary>Adds properties with their length; nothing for null, as in version 3.1.1.</summary>
    public PacketBuilder Properties(IEnumerable<MqttProperty>? properties)
    {
        if (properties is null)
        {
            return this;
        }

        var block = new PacketBuilder();
        foreach (var property in properties)
        {
            block.Number((int)property.Kind, 1);
            _ = MqttProperty.FormOf(property.Kind) switch
            {
                PropertyForm.VarInt => block.VarInt(property.Number),
                PropertyForm.Text => block.Text(property.Text),
                PropertyForm.Binary => block.Binary(Convert.FromHexString(property.Text)),
                PropertyForm.Pair => block.Text(property.Name).Text(property.Text),
                var length => block.Number(property.Number, (int)length),
            };
        }

        return VarInt(block._bytes.Count).Bytes([.. block._bytes]);
    }

    public byte[] ToPacket(PacketKind kind, int flags) => [.. new PacketBuilder().Number(((int)kind << 4) | flags, 1).VarInt(_bytes.Count)._bytes, .. _bytes];
}
