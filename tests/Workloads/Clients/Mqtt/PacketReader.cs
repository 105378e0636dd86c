using System.Text;

namespace Bayou.Workloads.Clients.Mqtt;

/// <summary>Takes the fields of a packet in turn.</summary>
internal sealed class PacketReader(byte[] body)
{
    private int _place;

    public bool HasMore => _place < body.Length;

    public long Number(int length) => Take(length).Aggregate(0L, static (value, next) => (value << 8) | next);

    public int VarInt() => (int)Number(1) is var first && first < 128 ? first : (first & 127) | (VarInt() << 7);

    public string Text() => Encoding.UTF8.GetString(Binary());

    public byte[] Rest() => Take(body.Length - _place);

    public List<MqttProperty> Properties()
    {
        var (block, properties) = (new PacketReader(Take(VarInt())), new List<MqttProperty>());
        while (block.HasMore)
        {
            var kind = (PropertyKind)block.Number(1);
            properties.Add(MqttProperty.FormOf(kind) switch
            {
                PropertyForm.VarInt => new(kind, block.VarInt()),
                PropertyForm.Text => new(kind, Text: block.Text()),
                PropertyForm.Binary => new(kind, Text: Convert.ToHexString(block.Binary())),
                PropertyForm.Pair => new(kind, Name: block.Text(), Text: block.Text()),
                var length => new(kind, block.Number((int)length)),
            });
        }

        return properties;
    }

    private byte[] Binary() => Take((int)Number(2));

    private byte[] Take(int length) => body[_place..(_place += length)];
}
