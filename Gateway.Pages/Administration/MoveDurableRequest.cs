using System.Globalization;
using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The body of <c>/bayou/channels/move_durable</c>.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record MoveDurableRequest : IActionRequest
{
    public string? Channel { get; init; }

    public string? DurableName { get; init; }

    /// <summary>Whose it is; of a durable that one client has.</summary>
    public string? ClientId { get; init; }

    /// <summary>Which queue group it is; of a durable that many clients share.</summary>
    public string? QueueGroup { get; init; }

    /// <summary>With which message it goes on: <c>first</c>, <c>newest</c>, a sequence or a time.</summary>
    public string? To { get; init; }

    public bool DryRun { get; init; }

    /// <summary>Null if <see cref="To"/> makes no sense.</summary>
    public DurablePosition? ReadPosition() => To switch
    {
        "first" => new DurablePosition { Sequence = 0 },
        "newest" => new DurablePosition { IsNewest = true },
        _ when ulong.TryParse(To, NumberStyles.None, CultureInfo.InvariantCulture, out var sequence) => new DurablePosition { Sequence = sequence },
        _ when AdministrationQuery.TryReadTime(To ?? "", out var time) => new DurablePosition { Time = time },
        _ => null,
    };
}
