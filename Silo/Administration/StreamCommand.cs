using System.CommandLine;
using Bayou.Gateway.Pages.Administration;
using Bayou.Silo.Commands;

namespace Bayou.Silo.Administration;

/// <summary><c>bayou stream</c>: looks at JetStream's streams and their messages, and changes them.</summary>
internal sealed class StreamCommand(AdminConsole console)
{
    public const string Name = "stream";

    private readonly Argument<string> _stream = new("stream") { Description = "Name of the stream; ACCOUNT/NAME in an account" };
    private readonly ConfigOptions _config = new ConfigOptions()
        .Subjects("--subjects", "subjects", "Subjects to store, such as 'orders.>'")
        .Number("--replicas", "num_replicas", "Number of servers that have a replica")
        .Text("--retention", "retention", "Messages stay within the limits, or until consumers have acknowledged them", "limits", "interest", "workqueue")
        .Duration("--max-age", "max_age", "Time after which a message is removed; 0 for never")
        .Size("--max-bytes", "max_bytes", "Size of all messages; -1 for no limit")
        .Number("--max-msgs", "max_msgs", "Number of messages; -1 for no limit")
        .Number("--max-msgs-per-subject", "max_msgs_per_subject", "Number of messages of each subject; -1 for no limit")
        .Text("--discard", "discard", "Which messages a full stream gives up", "old", "new")
        .Text("--compression", "compression", "Whether new messages are compressed", "none", "s2")
        .Text("--description", "description", "A text for people");

    public Command Create()
    {
        var list = new ListOptions<StreamColumn>(
            StreamColumn.Name,
            [StreamColumn.Name, StreamColumn.Subjects, StreamColumn.Leader],
            [
                StreamColumn.Messages, StreamColumn.Bytes, StreamColumn.Rate, StreamColumn.Replicas, StreamColumn.Consumers, StreamColumn.Stalled,
                StreamColumn.MaxLag, StreamColumn.Pending,
            ]);
        var messages = new MessageCommands(console, _stream);
        return console.Extend(new Command(Name, "Show and change the streams of a running server or cluster")
        {
            console.Read(list.Create("List streams with sizes, consumers and lag"), Operations.ListStreams, list.Read<StreamsQuery>, StreamTables.Streams),
            console.Read(
                Define("show", "info", "Show a stream's subjects, limits, replicas and rate"),
                Operations.ShowStream,
                parse => new() { Stream = StreamOf(parse) },
                StreamTables.Stream),
            messages.Search("messages"),
            messages.Resend(),
            console.Act(_config.AddTo(Define("add", "create", "Create a stream")), Operations.CreateStream, Configured),
            console.Delete(
                _config.AddTo(Define("edit", "update", "Change the settings that are named")), Operations.UpdateStream, Configured, asksOnlyIfWarned: true),
            Purge(),
            console.Delete(
                Define("delete", "rm", "Delete a stream with its messages and consumers"),
                Operations.DeleteStream,
                parse => new() { Stream = StreamOf(parse) }),
        });
    }

    /// <summary>The alias is the name that the <c>nats</c> command uses.</summary>
    private Command Define(string name, string alias, string description) => new(name, description) { Aliases = { alias }, Arguments = { _stream } };

    private string StreamOf(ParseResult parse) => parse.GetRequiredValue(_stream);

    private StreamConfigRequest Configured(ParseResult parse) => new() { Stream = StreamOf(parse), Config = _config.Read(parse) };

    private Command Purge()
    {
        var subject = new Option<string?>("--subject") { Description = "Only messages of this subject or pattern" };
        var before = new Option<ulong?>("--before") { Description = "Only messages below this sequence", CustomParser = OptionValues.Number };
        var keep = new Option<ulong?>("--keep") { Description = "Keep this number of the newest messages", CustomParser = OptionValues.Number };
        return console.Delete(
            new Command("purge", "Remove messages of a stream (default: all)") { _stream, subject, before, keep },
            Operations.PurgeStream,
            parse => new() { Stream = StreamOf(parse), Subject = parse.GetValue(subject), Before = parse.GetValue(before), Keep = parse.GetValue(keep) });
    }
}
