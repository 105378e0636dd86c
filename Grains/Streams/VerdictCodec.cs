using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Messages;
using Google.Protobuf;

namespace Bayou.Grains.Streams;

/// <summary>Encodes the verdicts that a batch carries: why some of its records were not stored, and how it moves schedules on.</summary>
internal static class VerdictCodec
{
    public static byte[] Encode(IEnumerable<PublishVerdict> verdicts, IEnumerable<ScheduleTime>? schedules = null) => new VerdictList
    {
        Schedules = { schedules ?? [] },
        Verdicts =
        {
            verdicts.Select(static verdict => new Verdict
            {
                Place = (uint)verdict.Place,
                Reason = (uint)verdict.Reason,
                Sequence = verdict.Sequence,
                Detail = verdict.Detail,
            }),
        },
    }.ToByteArray();

    /// <summary>Decodes verdicts; null if there are none.</summary>
    public static PublishVerdict[]? Decode(ReadOnlySpan<byte> bytes) => bytes.IsEmpty
        ? null
        : [.. VerdictList.Parser.ParseFrom(bytes).Verdicts.Select(static verdict =>
            new PublishVerdict((int)verdict.Place, (PublishRefusal)verdict.Reason, verdict.Sequence, verdict.Detail))];
}
