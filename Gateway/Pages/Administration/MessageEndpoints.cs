using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Pages with the messages of a stream or channel. Payloads are never logged.</summary>
internal sealed class MessageEndpoints(IMessageAdministration administration)
{
    public async Task<MessagesReport> ReadAsync(MessagesQuery query)
    {
        var channel = await FindChannelAsync(query.Stream, query.Channel);
        if (query.Subject is { } subject && !ChannelPattern.IsValid(subject))
        {
            throw AdminRefusedException.Invalid($"\"{subject}\" is neither a subject nor a pattern such as orders.*.new or orders.>");
        }

        var selection = new MessageSelection
        {
            From = query.From,
            Before = query.Before,
            Since = query.Since,
            Until = query.Until,
            Subjects = query.Subject is null ? [] : [query.Subject],
            Text = query.Text,
            Limit = query.Limit,
            MaxPayloadBytes = ContentsQuery.MaxShownBytes,
        };
        var page = await administration.ReadAsync(channel, selection)
            ?? throw AdminRefusedException.NotFound($"There is no {new ChannelName(channel).Described}.");
        return new MessagesReport
        {
            Channel = channel,
            Stream = query.Stream,
            FirstSeq = page.FirstSequence,
            LastSeq = page.LastSequence,
            Count = page.Messages.Count,
            Next = page.Next,
            Messages = [.. page.Messages.Select(MessageReport.Of)],
        };
    }

    public async Task<Download> ReadPayloadAsync(PayloadQuery query)
    {
        var (channel, sequence) = (await FindChannelAsync(query.Stream, query.Channel), query.Sequence);
        var page = await administration.ReadAsync(channel, new MessageSelection { From = sequence, Before = sequence + 1, Limit = 1 });
        return page is { Messages: [{ Payload: { } payload }] }
            ? Download.Of(payload, $"message-{sequence}")
            : throw AdminRefusedException.NotFound($"The {new ChannelName(channel).Described} has no message {sequence}, or none that can be read.");
    }

    /// <summary>If a request names both, the stream counts, since a user's permissions were checked for that.</summary>
    private async Task<string> FindChannelAsync(string? stream, string? channel) => stream is not null
        ? await administration.FindChannelAsync(stream) ?? throw AdminRefusedException.NotFound($"There is no stream {stream}.")
        : channel ?? throw AdminRefusedException.Invalid("The request lacks channel");
}

public sealed record MessagesQuery : ContentsQuery, IAccountRequest
{
    public string? Channel { get; init; }

    /// <summary>Instead of a channel.</summary>
    public string? Stream { get; init; }

    /// <summary>The first ones from this sequence on.</summary>
    public ulong? From { get; init; }

    /// <summary>The last ones below this sequence.</summary>
    public ulong? Before { get; init; }

    /// <summary>The first ones that were stored at this time or later.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>The last ones that were stored before this time.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>Only those of a subject or pattern.</summary>
    public string? Subject { get; init; }

    /// <summary>Only those whose payload or headers contain this, ignoring case.</summary>
    public string? Text { get; init; }

    IAccountRequest IAccountRequest.ConfineTo(UserAccount account) => this with { Channel = account.Qualify(Channel), Stream = account.Qualify(Stream) };
}

public sealed record PayloadQuery : IAccountRequest
{
    public string? Channel { get; init; }

    /// <inheritdoc cref="MessagesQuery.Stream"/>
    public string? Stream { get; init; }

    public required ulong Sequence { get; init; }

    IAccountRequest IAccountRequest.ConfineTo(UserAccount account) => this with { Channel = account.Qualify(Channel), Stream = account.Qualify(Stream) };
}
