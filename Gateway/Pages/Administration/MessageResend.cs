using System.Buffers;
using System.ComponentModel.DataAnnotations;
using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Publishes stored messages again: dead letters to where they came from, others to where they are.</summary>
internal sealed partial class MessageResend(IMessageAdministration messages, IChannelAdministration channels, JetStreamCalls jetStream)
{
    public const int MaxCount = 100;

    private static readonly SearchValues<char> NotInSubjects = SearchValues.Create("*> \t\r\n");

    /// <summary>Headers that were meant for the first publish, or that a server added. A message id would make the copy a duplicate.</summary>
    private static readonly string[] Spent =
    [
        "Nats-Msg-Id:", "Nats-Expected-", "Nats-Batch-", "Nats-Rollup:", "Nats-Schedule", "Nats-Trace-", "Nats-Stream:", "Nats-Stream-Source:", "Nats-Subject:",
        "Nats-Sequence:", "Nats-Last-Sequence:", "Nats-Time-Stamp:", "Bayou-Published-By:",
    ];

    private static readonly string[] Advisories =
        ["io.nats.jetstream.advisory.v1.max_deliver", "io.nats.jetstream.advisory.v1.terminated", "io.nats.jetstream.advisory.v1.nak"];

    public async Task<AdminResult> ExecuteAsync(ResendRequest request)
    {
        if (request.Sequences is not { Count: > 0 and <= MaxCount } sequences)
        {
            throw new AdminRefusedException(AdminOutcome.Incomplete, $"Name 1 to {MaxCount} sequences.");
        }

        var name = request.Stream ?? request.Channel ?? throw new AdminRefusedException(AdminOutcome.Incomplete, "The request lacks stream or channel.");
        var source = request.Stream is null ? name : await FindChannelAsync(name);

        // All are checked before the first is sent.
        var letters = new List<OutgoingMessage>();
        foreach (var sequence in sequences.Distinct().Order())
        {
            letters.Add(await AddressAsync(ChannelKey.Parse(source), await ReadAsync(source, name, sequence), request.To));
        }

        var places = string.Join(
            ", ", letters.CountBy(static letter => letter.Place).Select(static place => $"{ConfigChanges.Count(place.Value, "message")} to {place.Key}"));
        if (request.DryRun)
        {
            return ConfigChanges.Done($"Publishes {places}. That is new to every consumer there. What is in {name} stays there.");
        }

        var stored = new List<ulong?>();
        foreach (var letter in letters)
        {
            var (sequence, refusal) = await SendAsync(letter);
            stored.Add(refusal is null
                ? sequence
                : throw new AdminRefusedException(
                    AdminOutcome.Refused, $"Message {letter.Sequence} was not sent: {refusal}. The {stored.Count} before it were."));
        }

        return ConfigChanges.Done($"Sent {places}{(stored.Contains(null) ? "" : $", stored as {string.Join(", ", stored)}")}.");
    }

    private async Task<OutgoingMessage> AddressAsync(ChannelKey source, ShownMessage message, string? to)
    {
        var sequence = message.Sequence;
        if (message.Subject is null)
        {
            // A dead letter's reply field is "orders.new?sequence=42&deliveries=5&...".
            var origin = IsOfServer(message) && message.ReplyTo?.Split("?sequence=") is [var escaped, _] ? Uri.UnescapeDataString(escaped) : source.Name;
            var channel = source.Beside(to ?? origin).ToString();
            var plan = ChannelKey.IsName(to ?? origin)
                ? await channels.PublishAsync(channel, default, dryRun: true)
                : new AdminResult { Outcome = AdminOutcome.Refused, Message = $"\"{to ?? origin}\" is no name for a channel." };
            return plan.Outcome == AdminOutcome.Done
                ? new OutgoingMessage(sequence, source.Account, channel, message, $"channel {channel}")
                : throw new AdminRefusedException(plan.Outcome, plan.Message);
        }

        // Any publisher can forge the payload of an advisory, so the subject has to be that of an advisory too.
        if (IsOfServer(message) && message.Subject.StartsWith("$JS.EVENT.ADVISORY.", StringComparison.Ordinal)
            && ReadAdvisory(message.Payload!.Value) is var (stream, original) && ChannelKey.IsName(stream))
        {
            var name = source.Beside(stream).ToString();
            message = await ReadAsync(await FindChannelAsync(name), name, original);
            if (message.Subject is null)
            {
                return await AddressAsync(ChannelKey.Parse(await FindChannelAsync(name)), message, to) with { Sequence = sequence };
            }
        }

        if (to is null && DeadLetterHeaders.Read(message.Headers.Span) is { } letter)
        {
            throw new AdminRefusedException(
                AdminOutcome.Refused,
                $"Message {sequence} is a dead letter of consumer {letter.Consumer} of {letter.Stream}. Send it again from that consumer, "
                    + "so that no other gets it, or name a subject. The consumer's page in the dashboard can also drop it.");
        }

        var subject = to ?? await FindStartAsync(source, message) ?? message.Subject;
        return await FindTargetAsync(source, subject) is { } target
            ? new OutgoingMessage(sequence, source.Account, subject, message, $"{subject} in stream {target}")
            : throw new AdminRefusedException(AdminOutcome.Refused, $"Message {sequence} would go to {subject}, which no stream stores. Name another subject.");
    }

    /// <summary>The target is taken only from parts that the server wrote, never from those of a publisher.</summary>
    private static bool IsOfServer(ShownMessage message) => !ReservedHeaders.IsFromClient(message.Headers.Span);

    /// <summary>Messages go to streams only, whose acks show that they have arrived, and never to the subjects of an API.</summary>
    private async Task<string?> FindTargetAsync(ChannelKey source, string subject) =>
        ChannelPattern.IsValid(subject) && !subject.AsSpan().ContainsAny(NotInSubjects) && !subject.StartsWith("$JS.API.", StringComparison.Ordinal)
            ? await jetStream.FindStreamAsync(source.Account, subject)
            : null;

    /// <summary>The original subject of a republished message, or null. The header can be forged, so the origin's settings must confirm it.</summary>
    private async Task<string?> FindStartAsync(ChannelKey source, ShownMessage message)
    {
        if (!IsOfServer(message) || HeaderBlock.FindText(message.Headers.Span, "Nats-Subject"u8) is not { } subject
            || await FindTargetAsync(source, subject) is not { } stream
            || (await jetStream.RequestAsync("STREAM.INFO", source.Beside(stream).ToString()))["config"]!["republish"] is not { } republish)
        {
            return null;
        }

        var constant = ((string?)republish["dest"] ?? "").Split('.').TakeWhile(static token => !IsVariable(token)).ToArray();
        return constant.Length > 0 && message.Subject!.Split('.').AsSpan().StartsWith(constant) && (bool?)republish["headers_only"] != true ? subject : null;

        static bool IsVariable(string token) => token is "*" or ">" or ['$', >= '0' and <= '9', ..] || token.Contains("{{", StringComparison.Ordinal);
    }

    private async Task<(ulong? Sequence, string? Refusal)> SendAsync(OutgoingMessage letter)
    {
        var message = letter.Message;
        if (message.Subject is null)
        {
            var result = await channels.PublishAsync(letter.Target, message.Payload!.Value, dryRun: false);
            return (null, result.Outcome == AdminOutcome.Done ? null : result.Message.TrimEnd('.'));
        }

        var headers = HeaderBlock.Rewrite(message.Headers.Span, added: "", Spent);
        return await jetStream.PublishAsync(letter.Account, letter.Target, headers.AsSpan().Count("\r\n"u8) > 2 ? headers : default, message.Payload!.Value);
    }

    /// <summary>The message that one of JetStream's advisories is about; null for any other payload.</summary>
    private static (string Stream, ulong Sequence)? ReadAdvisory(ReadOnlyMemory<byte> payload)
    {
        try
        {
            return JsonSerializer.Deserialize(payload.Span, AdvisoryJson.Default.Advisory) is { Stream: { } stream } advisory
                && Advisories.Contains(advisory.Type)
                ? (stream, advisory.Sequence)
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private async Task<string> FindChannelAsync(string stream) =>
        await messages.FindChannelAsync(stream) ?? throw new AdminRefusedException(AdminOutcome.NotFound, $"There is no stream {stream}.");

    private async Task<ShownMessage> ReadAsync(string channel, string name, ulong sequence) =>
        await messages.ReadAsync(channel, new MessageSelection { From = sequence, Before = sequence + 1, Limit = 1 })
            is { Messages: [{ Payload: not null } one] }
            ? one
            : throw new AdminRefusedException(AdminOutcome.NotFound, $"{name} has no message {sequence}, or none that can be read.");

    /// <param name="Sequence">The sequence that the operator named.</param>
    /// <param name="Account">The account.</param>
    /// <param name="Target">A subject or, for a message without one, a channel.</param>
    /// <param name="Message">The message to send.</param>
    /// <param name="Place">The target in words.</param>
    private sealed record OutgoingMessage(ulong Sequence, string Account, string Target, ShownMessage Message, string Place);

    private sealed record Advisory(
        [property: JsonPropertyName("type")] string? Type,
        [property: JsonPropertyName("stream")] string? Stream,
        [property: JsonPropertyName("stream_seq")] ulong Sequence);

    [JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
    [JsonSerializable(typeof(Advisory))]
    private sealed partial class AdvisoryJson : JsonSerializerContext;
}

/// <summary>The body of <c>/bayou/messages/resend</c>, which names a stream or a channel.</summary>
public sealed record ResendRequest : ActionBody, IAccountRequest
{
    public string? Channel { get; init; }

    [Length(1, MessageResend.MaxCount)]
    public required IReadOnlyList<ulong> Sequences { get; init; }

    /// <summary>Another subject or, for the messages of a channel, another channel.</summary>
    public string? To { get; init; }

    public string? Stream { get; init; }

    IAccountRequest IAccountRequest.ConfineTo(UserAccount account) => this with { Channel = account.Qualify(Channel), Stream = account.Qualify(Stream) };
}
