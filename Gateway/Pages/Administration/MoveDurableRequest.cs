using System.Globalization;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The body of <c>/bayou/channels/move_durable</c>. Client or queue group are needed where several durables have the name.</summary>
public sealed record MoveDurableRequest : ActionBody
{
    public required string Channel { get; init; }

    public required string DurableName { get; init; }

    /// <summary>The client that owns the durable; not for a queue group.</summary>
    public string? ClientId { get; init; }

    /// <summary>The queue group that shares the durable; not for a single client.</summary>
    public string? QueueGroup { get; init; }

    /// <summary>Where the durable continues: <c>first</c>, <c>newest</c>, a sequence or a time.</summary>
    public required string To { get; init; }

    /// <summary>Parses <see cref="To"/>; null if it is invalid.</summary>
    internal DurablePosition? ReadPosition() => To switch
    {
        "first" => new DurablePosition { Sequence = 0 },
        "newest" => new DurablePosition { IsNewest = true },
        _ when ulong.TryParse(To, NumberStyles.None, CultureInfo.InvariantCulture, out var sequence) => new DurablePosition { Sequence = sequence },
        _ when RequestText.TryReadTime(To, out var time) => new DurablePosition { Time = time },
        _ => null,
    };
}
