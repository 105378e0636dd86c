using System.Text;

namespace Bayou.Hosting.Configuration.CommandLine;

/// <summary>Text of <c>-h</c>.</summary>
internal static class HelpText
{
    private const int DescriptionColumn = 38;

    private const int LineWidth = 100;

    public static string Usage { get; } = Write();

    /// <summary>Text of <c>--help_tls</c>.</summary>
    public static string Tls { get; } = """
        TLS for clients: --tlscert names the certificate of the server, followed by the intermediate ones, and --tlskey
        its private key, both PEM and without a password. With --tlsverify clients need a certificate as well, signed by
        one of those in --tlscacert. In a configuration file:

            tls {
              cert_file: "server.pem"
              key_file: "server-key.pem"
              ca_file: "clients-ca.pem"
              verify: true
              timeout: 2
            }

        The server accepts TLS 1.2 and 1.3, or 1.3 alone with min_version: "1.3". docs/CONFIGURATION.md has all settings.

        """;

    private static string Write()
    {
        var text = new StringBuilder("""

            Usage: bayou [options]
                   bayou pub <subject> [message]          publish a message, with --channel to a durable channel
                   bayou sub <subject>                    print messages, with --channel those of a channel
                   bayou req <subject> [message]          send a request and print the answer
                   bayou kv <command>                     show or change key-value buckets
                   bayou object <command>                 show or change object stores
                   bayou cluster <command>                show or change the servers of a cluster
                   bayou channel <command>                show or change channels and durables
                   bayou mirror <command>                 show or finish the copy of another server's channels
                   bayou backup <file>                    save the messages and durables of all channels
                   bayou restore --from <file> [options]  create a store from a backup
                   bayou recover [options]                make a server a cluster of its own after its peers were lost
                   bayou import --from <dir> [options]    create a store from that of a nats-streaming-server
                   bayou help [command]                   describe a command, or print this text

            """);
        foreach (var group in FlagTable.All.GroupBy(flag => flag.Group))
        {
            text.Append('\n').Append(Heading(group.Key)).Append('\n');
            if (group.Key == FlagGroup.Later)
            {
                WriteNames(text, group);
            }
            else
            {
                WriteDescriptions(text, group);
            }
        }

        return text.Append("\nFlags may be written with one dash or two, and with '=' or a space before the argument.\n").ToString();
    }

    private static string Heading(FlagGroup group) => group switch
    {
        FlagGroup.Server => "Server options:",
        FlagGroup.Logging => "Logging options:",
        FlagGroup.Streaming => "Streaming options:",
        FlagGroup.Limits => "Streaming store limits:",
        FlagGroup.Authorization => "Authorization options:",
        FlagGroup.Cluster => "Cluster options:",
        FlagGroup.Common => "Common options:",
        _ => "Accepted for compatibility, without effect:",
    };

    private static void WriteDescriptions(StringBuilder text, IEnumerable<Flag> flags)
    {
        foreach (var flag in flags)
        {
            var names = string.Join(", ", flag.Names.Select(Dashed)) + (flag.IsSwitch ? "" : $" <{flag.Argument}>");
            text.Append("    ").Append(names.PadRight(DescriptionColumn)).Append(' ').Append(flag.Help).Append('\n');
        }
    }

    private static void WriteNames(StringBuilder text, IEnumerable<Flag> flags)
    {
        var line = "   ";
        foreach (var name in flags.SelectMany(flag => flag.Names).Select(Dashed))
        {
            if (line.Length + name.Length + 1 > LineWidth)
            {
                text.Append(line).Append('\n');
                line = "   ";
            }

            line += " " + name;
        }

        text.Append(line).Append('\n');
    }

    private static string Dashed(string name) => name.Length > 3 ? "--" + name : "-" + name;
}
