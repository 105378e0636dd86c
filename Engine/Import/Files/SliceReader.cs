using Bayou.Import.Wire;

namespace Bayou.Import.Files;

/// <summary>Reads the messages of a channel from its slices, one after the other.</summary>
internal static class SliceReader
{
    public static IEnumerable<(MsgProto Message, string Place, long Offset)> ReadAll(StoreFolder folder, string channel, Action<Damage> report) =>
        folder.SlicesOf(channel).SelectMany(slice => Read(folder, slice, report));

    private static IEnumerable<(MsgProto Message, string Place, long Offset)> Read(StoreFolder folder, string slice, Action<Damage> report)
    {
        var index = folder.IndexOf(slice);
        using var reader = folder.Open(slice, isTyped: false, report, index);
        while (reader.TryRead(out var record))
        {
            if (StoreFolder.Parse(MsgProto.Parser, slice, record, report) is { } message)
            {
                yield return (message, slice, record.Offset);
            }
        }

        if (!reader.IsDamaged && index is not null && index.End > reader.Length)
        {
            report(new Damage(slice, reader.Length, $"the file ends here, and its index knows of messages up to {index.LastSequence}"));
        }
    }
}
