using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Gateway.Pages.Administration;
using Bayou.Silo.Commands;

namespace Bayou.Silo.Administration;

/// <summary>The commands for the messages of a stream or channel.</summary>
/// <param name="console">Talks to the server.</param>
/// <param name="owner">The argument <c>stream</c> or <c>channel</c>.</param>
internal sealed class MessageCommands(AdminConsole console, Argument<string> owner)
{
    private bool IsStream => owner.Name == StreamCommand.Name;

    public Command Search(string name)
    {
        var subject = new Option<string?>("--subject") { Description = "Only messages of this subject or pattern", Hidden = !IsStream };
        var text = new Option<string?>("--text") { Description = "Only messages that contain this text, in any case" };
        var from = new Option<ulong?>("--from") { Description = "The first ones from this sequence on", CustomParser = OptionValues.Number };
        var before = new Option<ulong?>("--before") { Description = "Only messages below this sequence", CustomParser = OptionValues.Number };
        var since = new Option<DateTimeOffset?>("--since")
        {
            Description = "The first ones from this time on, such as 2026-01-31T14:00Z or, for a time ago, 90m",
            CustomParser = ParseMoment,
        };
        var until = new Option<DateTimeOffset?>("--until") { Description = "Only messages before this time", CustomParser = ParseMoment };
        var limit = new Option<int>("--limit") { Description = "Number of messages, up to 100", DefaultValueFactory = static _ => 10 };
        var command = new Command(name, "Show the newest messages, or search them") { owner, subject, text, from, before, since, until, limit };
        command.SetAction((parse, cancellation) => console.PrintAsync(
            parse,
            client => SearchAsync(
                client,
                new()
                {
                    Stream = StreamOf(parse),
                    Channel = ChannelOf(parse),
                    Subject = parse.GetValue(subject),
                    Text = parse.GetValue(text),
                    From = parse.GetValue(from),
                    Before = parse.GetValue(before),
                    Since = parse.GetValue(since),
                    Until = parse.GetValue(until),
                    Limit = parse.GetValue(limit),
                },
                cancellation),
            StreamTables.Messages));
        return command;
    }

    public Command Resend()
    {
        var sequences = new Argument<ulong[]>("sequences") { Description = "Up to 100 sequences", Arity = ArgumentArity.OneOrMore };
        var to = new Option<string?>("--to") { Description = $"Send them to this {(IsStream ? "subject" : "channel")} instead" };
        return console.Act(
            new Command("resend", "Publish messages again; dead letters go to where they came from") { owner, sequences, to },
            Operations.ResendMessages,
            parse => new() { Stream = StreamOf(parse), Channel = ChannelOf(parse), Sequences = parse.GetValue(sequences)!, To = parse.GetValue(to) });
    }

    private string? StreamOf(ParseResult parse) => IsStream ? parse.GetValue(owner) : null;

    private string? ChannelOf(ParseResult parse) => IsStream ? null : parse.GetValue(owner);

    /// <summary>A server reads only so much for one request, and says where to go on.</summary>
    private static async Task<AdminAnswer> SearchAsync(AdminClient client, MessagesQuery query, CancellationToken cancellation)
    {
        var (isForward, found) = (query.From is not null || query.Since is not null, new List<JsonElement>());
        while (true)
        {
            var answer = await client.AskAsync(Operations.ListMessages, query, cancellation);
            if (!answer.IsSuccess)
            {
                return answer;
            }

            var messages = answer.Content.GetProperty("messages");
            found.InsertRange(isForward ? found.Count : 0, messages.EnumerateArray());
            if (!answer.Content.TryGetProperty("next", out var next))
            {
                var page = JsonObject.Create(answer.Content)!;
                (page["count"], page["messages"]) = (found.Count, new JsonArray([.. found.Select(static message => JsonObject.Create(message))]));
                return answer with { Text = page + "\n", Content = JsonElement.Parse(page.ToJsonString()) };
            }

            query = isForward ? query with { From = next.GetUInt64() } : query with { Before = next.GetUInt64() };
            query = query with { Limit = query.Limit - messages.GetArrayLength() };
        }
    }

    private DateTimeOffset? ParseMoment(ArgumentResult argument) => OptionValues.Moment(argument, console.Time);
}
