using System.CommandLine;
using System.Text.Json;
using Bayou.Silo.Commands;

namespace Bayou.Silo.Administration;

/// <summary><c>bayou mirror</c>: shows the channels that are copied from another server, and takes them over for clients.</summary>
internal sealed class MirrorCommand(AdminConsole console)
{
    public const string Name = "mirror";

    public Command Create() =>
        console.Extend(new Command(Name, "Show channels that are copied from another server, and take them over") { Status(), Finish() });

    private Command Status()
    {
        var command = new Command("status", "Show the progress of each channel");
        command.SetAction((parse, cancellation) => console.ExecuteAsync(parse, client => client.GetAsync("mirror", cancellation), Channels));
        return command;
    }

    private Command Finish()
    {
        var channel = new Option<string?>("--channel") { Description = "Only this channel (default: all copied channels)" };
        var force = new Option<bool>("--force") { Description = "Take over although messages may be missing, or clients are connected to the other server" };
        var command =
            new Command("finish", "Accept publishes here from now on, and take over the durables of the other server") { channel, force, console.DryRun };
        command.SetAction((parse, cancellation) => console.ExecuteAsync(
            parse,
            client => client.ActAsync(
                "mirror/finish",
                new Dictionary<string, object?>
                {
                    ["channel"] = parse.GetValue(channel),
                    ["force"] = parse.GetValue(force),
                    ["dry_run"] = parse.GetValue(console.DryRun),
                },
                cancellation),
            AdminTables.Action));
        return command;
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

        return page.TryGetProperty("problem", out var problem) ? $"{table}\n{problem}\n" : table.ToString();
    }
}
