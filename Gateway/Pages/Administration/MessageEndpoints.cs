using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Pages with the messages of a stream or channel. Payloads are never logged.</summary>
internal sealed class MessageEndpoints(IMessageAdministration administration, IChannelAdministration channels, JetStreamCalls jetStream)
{
    /// <summary>Maps <c>GET /bayou/messages</c>, <c>GET /bayou/messages/payload</c> and <c>POST /bayou/messages/resend</c>.</summary>
    public void Map(IEndpointRouteBuilder endpoints, AdministrationResponder responder)
    {
        responder.MapContents<MessagesReport>(endpoints, "/bayou/messages", ReadAsync);
        responder.MapContents<Stream>(endpoints, "/bayou/messages/payload", ReadPayloadAsync);
        responder.MapAction<ResendRequest>(endpoints, "/bayou/messages/resend", new MessageResend(administration, channels, jetStream).ExecuteAsync);
    }

    private async Task<IResult> ReadAsync(IQueryCollection query)
    {
        var channel = await ChannelOfAsync(query);
        var selection = new MessageSelection
        {
            From = SequenceOf(query, "from"),
            Before = SequenceOf(query, "before"),
            Since = TimeOf(query, "since"),
            Until = TimeOf(query, "until"),
            Subjects = query["subject"].ToString() is not { Length: > 0 } subject ? []
                : ChannelPattern.IsValid(subject) ? [subject]
                : throw new MonitoringQueryException($"\"{subject}\" is neither a subject nor a pattern such as orders.*.new or orders.>"),
            Text = query["text"].ToString() is { Length: > 0 } text ? text : null,
            Limit = query.GetContentsLimit(),
            MaxPayloadBytes = AdministrationQuery.MaxShownBytes,
        };
        if (await administration.ReadAsync(channel, selection) is not { } page)
        {
            return AdministrationResponder.NotFound($"There is no {new ChannelName(channel).Described}.");
        }

        return new MessagesReport
        {
            Channel = channel,
            Stream = query["stream"].ToString() is { Length: > 0 } stream ? stream : null,
            FirstSeq = page.FirstSequence,
            LastSeq = page.LastSequence,
            Count = page.Messages.Count,
            Next = page.Next,
            Messages = [.. page.Messages.Select(MessageReport.Of)],
        };
    }

    private async Task<IResult> ReadPayloadAsync(IQueryCollection query)
    {
        var channel = await ChannelOfAsync(query);
        var sequence = SequenceOf(query, "sequence") ?? throw new MonitoringQueryException("The request lacks sequence");
        var page = await administration.ReadAsync(channel, new MessageSelection { From = sequence, Before = sequence + 1, Limit = 1 });
        return page is { Messages: [{ Payload: { } payload }] }
            ? Results.Bytes(payload, "application/octet-stream", $"message-{sequence}")
            : AdministrationResponder.NotFound($"The {new ChannelName(channel).Described} has no message {sequence}, or none that can be read.");
    }

    private async Task<string> ChannelOfAsync(IQueryCollection query) => query["stream"].ToString() is { Length: > 0 } stream
        ? await administration.FindChannelAsync(stream) ?? throw new AdminRefusedException(AdminOutcome.NotFound, $"There is no stream {stream}.")
        : query.Require("channel");

    private static ulong? SequenceOf(IQueryCollection query, string name) => string.IsNullOrEmpty(query[name]) ? null : query.GetUlong(name);

    private static DateTimeOffset? TimeOf(IQueryCollection query, string name)
    {
        string? text = query[name];
        return string.IsNullOrEmpty(text) ? null
            : AdministrationQuery.TryReadTime(text, out var time) ? time
            : throw new MonitoringQueryException($"\"{text}\" is no time such as 2026-01-31T14:00Z");
    }
}
