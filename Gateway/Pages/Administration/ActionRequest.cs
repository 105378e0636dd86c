using System.ComponentModel.DataAnnotations;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The body of a cluster action; each action reads only the properties that it needs.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record ActionRequest : IActionRequest
{
    /// <summary>The node that the action is about.</summary>
    public string? NodeId { get; init; }

    /// <summary>The number of a group, or the name of a channel.</summary>
    public JsonElement? Group { get; init; }

    /// <summary>The node that is to lead.</summary>
    public string? To { get; init; }

    /// <summary>Only report what would be done.</summary>
    public bool DryRun { get; init; }
}

/// <summary>The body of <c>/bayou/clients/close</c>, which names a session of NATS Streaming, or a connection and its server.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record CloseClientRequest : IActionRequest
{
    public string? ClientId { get; init; }

    public string? ServerId { get; init; }

    public ulong? Cid { get; init; }

    public bool DryRun { get; init; }
}

/// <summary>The body of <c>/bayou/channels/create</c>.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record CreateChannelRequest : IActionRequest
{
    [Required]
    public string? Channel { get; init; }

    public bool DryRun { get; init; }
}

/// <summary>The body of <c>/bayou/channels/delete</c>.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record DeleteChannelRequest : IActionRequest
{
    [Required]
    public string? Channel { get; init; }

    /// <summary>Delete the channel even if clients receive from it.</summary>
    public bool Force { get; init; }

    public bool DryRun { get; init; }
}

/// <summary>The body of <c>/bayou/channels/delete_durable</c>. Client or queue group are needed where several durables have the name.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record DeleteDurableRequest : IActionRequest
{
    [Required]
    public string? Channel { get; init; }

    [Required]
    public string? DurableName { get; init; }

    /// <summary>The client that owns the durable; not for a queue group.</summary>
    public string? ClientId { get; init; }

    /// <summary>The queue group that shares the durable; not for a single client.</summary>
    public string? QueueGroup { get; init; }

    /// <summary>Delete the durable even if clients receive from it.</summary>
    public bool Force { get; init; }

    public bool DryRun { get; init; }
}

/// <summary>The body of <c>/bayou/channels/delete_message</c>.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record DeleteMessageRequest : IActionRequest
{
    [Required]
    public string? Channel { get; init; }

    [Required]
    public ulong? Sequence { get; init; }

    public bool DryRun { get; init; }
}

/// <summary>The body of <c>/bayou/channels/publish</c>; the payload is either text or bytes.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record PublishMessageRequest : IActionRequest
{
    [Required]
    public string? Channel { get; init; }

    public string? Text { get; init; }

    public byte[]? Base64 { get; init; }

    public bool DryRun { get; init; }
}

/// <summary>The body of <c>/bayou/channels/purge</c>; without a bound all messages are removed.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record PurgeChannelRequest : IActionRequest
{
    [Required]
    public string? Channel { get; init; }

    /// <summary>Messages below this sequence are removed.</summary>
    public ulong? Before { get; init; }

    /// <summary>Number of the newest messages to keep.</summary>
    public ulong? Keep { get; init; }

    public bool DryRun { get; init; }
}

/// <summary>The body of an action.</summary>
internal interface IActionRequest
{
    /// <summary>Only report what would be done.</summary>
    bool DryRun { get; }
}
