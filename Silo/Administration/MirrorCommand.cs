using System.CommandLine;
using System.Text.Json;
using Bayou.Gateway.Pages.Administration;
using Bayou.Silo.Commands;

namespace Bayou.Silo.Administration;

/// <summary><c>bayou mirror</c>: shows the channels and streams that are copied from another server, and takes them over for clients.</summary>
internal sealed class MirrorCommand(AdminConsole console)
{
    public const string Name = "mirror";

    public Command Create() =>
        console.Extend(new Command(Name, "Show channels and streams that are copied from another server, and take them over") { Status(), Finish() });

    private Command Status() =>
        console.Read(new Command("status", "Show the progress of each channel and stream"), Operations.ShowMirror, static _ => new(), Channels);

    private Command Finish()
    {
        var channel = new Option<string?>("--channel") { Description = "Only this channel (default: all copied channels and streams)" };
        var stream = new Option<string?>("--stream") { Description = "Only this stream; ACCOUNT/NAME in an account" };
        var force = new Option<bool>("--force") { Description = "Take over although messages may be missing, or clients are connected to the other server" };
        return console.Act(
            new Command("finish", "Accept publishes here from now on, and take over the durables and consumers of the other server") { channel, stream, force },
            Operations.FinishMirror,
            parse => new() { Channel = parse.GetValue(channel), Stream = parse.GetValue(stream), Force = parse.GetValue(force) },
            timeout: TimeSpan.FromMinutes(10));
    }

    internal static string Channels(JsonElement page)
    {
        var table = new TextTable("CHANNEL", "STAGE", "LAST HERE", "LAST THERE", "LAG");
        foreach (var channel in page.GetProperty("channels").EnumerateArray())
        {
            table.Add(
                AdminTables.Text(channel, "name"), AdminTables.Text(channel, "stage"), AdminTables.Text(channel, "last_seq"),
                AdminTables.Text(channel, "source_last_seq"), AdminTables.Text(channel, "lag"));
        }

        var text = !page.TryGetProperty("streams", out var streams) || streams.GetArrayLength() == 0 ? table.ToString()
            : page.GetProperty("channels").GetArrayLength() == 0 ? Streams(streams)
            : $"{table}\n{Streams(streams)}";
        return page.TryGetProperty("problem", out var problem) ? $"{text}\n{problem}\n" : text;
    }

    private static string Streams(JsonElement streams)
    {
        string[] fields = ["name", "stage", "last_seq", "source_last_seq", "lag", "messages", "source_messages", "problem"];
        var table = new TextTable("STREAM", "STAGE", "LAST HERE", "LAST THERE", "LAG", "MESSAGES HERE", "MESSAGES THERE", "PROBLEM");
        foreach (var stream in streams.EnumerateArray())
        {
            table.Add([.. fields.Select(field => AdminTables.Text(stream, field))]);
        }

        return table.ToString();
    }
}
