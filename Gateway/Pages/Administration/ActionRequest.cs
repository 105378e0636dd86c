using System.Text.Json;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The body of a cluster action; each action reads only the properties that it needs.</summary>
public sealed record ActionRequest : ActionBody
{
    /// <summary>The node that the action is about.</summary>
    public string? NodeId { get; init; }

    /// <summary>The number of a group, or the name of a channel.</summary>
    public JsonElement? Group { get; init; }

    /// <summary>The node that is to lead.</summary>
    public string? To { get; init; }
}

/// <summary>The body of <c>/bayou/clients/close</c>, which names a session of NATS Streaming, or a connection and its server.</summary>
public sealed record CloseClientRequest : ActionBody
{
    public string? ClientId { get; init; }

    public string? ServerId { get; init; }

    public ulong? Cid { get; init; }
}

/// <summary>The body of <c>/bayou/channels/create</c>.</summary>
public sealed record CreateChannelRequest : ActionBody
{
    public required string Channel { get; init; }
}

/// <summary>The body of <c>/bayou/channels/delete</c>.</summary>
public sealed record DeleteChannelRequest : ActionBody
{
    public required string Channel { get; init; }

    /// <summary>Delete the channel even if clients receive from it.</summary>
    public bool Force { get; init; }
}

/// <summary>The body of <c>/bayou/channels/delete_durable</c>. Client or queue group are needed where several durables have the name.</summary>
public sealed record DeleteDurableRequest : ActionBody
{
    public required string Channel { get; init; }

    public required string DurableName { get; init; }

    /// <summary>The client that owns the durable; not for a queue group.</summary>
    public string? ClientId { get; init; }

    /// <summary>The queue group that shares the durable; not for a single client.</summary>
    public string? QueueGroup { get; init; }

    /// <summary>Delete the durable even if clients receive from it.</summary>
    public bool Force { get; init; }
}

/// <summary>The body of <c>/bayou/channels/delete_message</c>.</summary>
public sealed record DeleteMessageRequest : ActionBody
{
    public required string Channel { get; init; }

    public required ulong Sequence { get; init; }
}

/// <summary>The body of <c>/bayou/channels/publish</c>; the payload is either text or bytes.</summary>
public sealed record PublishMessageRequest : ActionBody
{
    public required string Channel { get; init; }

    public string? Text { get; init; }

    public byte[]? Base64 { get; init; }
}

/// <summary>The body of <c>/bayou/channels/purge</c>; without a bound all messages are removed.</summary>
public sealed record PurgeChannelRequest : ActionBody
{
    public required string Channel { get; init; }

    /// <summary>Messages below this sequence are removed.</summary>
    public ulong? Before { get; init; }

    /// <summary>Number of the newest messages to keep.</summary>
    public ulong? Keep { get; init; }
}

/// <summary>The body of an action. A property that is <c>required</c> is never null when the action runs.</summary>
public abstract record ActionBody
{
    /// <summary>Only report what would be done.</summary>
    public bool DryRun { get; init; }
}
