using System.Text;

namespace Bayou.Hosting.Configuration.CommandLine;

/// <summary>Text of <c>-h</c>.</summary>
internal static class HelpText
{
    private const int DescriptionColumn = 38;

    private const int LineWidth = 100;

    private const int CommandColumn = 33;

    public static IReadOnlyList<(string Name, string Arguments, string Help)> Commands { get; } =
    [
        ("pub", "<subject> [message]", "publish a message, with --channel to a durable channel"),
        ("sub", "<subject>", "print messages, with --channel those of a channel"),
        ("req", "<subject> [message]", "send a request and print the answer"),
        ("stream", "<command>", "show or change streams and their messages"),
        ("consumer", "<command>", "show or change consumers"),
        ("kv", "<command>", "show or change key-value buckets"),
        ("object", "<command>", "show or change object stores"),
        ("channel", "<command>", "show or change channels and durables"),
        ("client", "<command>", "show or close clients"),
        ("cluster", "<command>", "show or change the servers of a cluster"),
        ("mirror", "<command>", "show or finish the copy of another server's channels and streams"),
        ("copy", "--to <url>", "copy streams to another server, such as a nats-server"),
        ("backup", "<file> | --to <place>", "save all streams and channels, with their consumers"),
        ("restore", "--from <place> [options]", "restore a backup into a new store or a running cluster"),
        ("recover", "[options]", "make a server a cluster of its own after its peers were lost"),
        ("import", "--from <dir> [options]", "create a store from that of nats-server or NATS Streaming"),
        ("completion", "<shell>", "print the script with which a shell completes these commands"),
        ("help", "[command]", "describe a command, or print this text"),
    ];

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

        The server accepts TLS 1.2 and 1.3, or 1.3 alone with min_version: "1.3". docs/reference/settings.md has all settings.

        """;

    private static string Write()
    {
        var text = new StringBuilder("\nUsage: bayou [options]\n");
        foreach (var (name, arguments, help) in Commands)
        {
            text.Append("       bayou ").Append($"{name} {arguments}".PadRight(CommandColumn)).Append(help).Append('\n');
        }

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

    public static string Dashed(string name) => name.Length > 3 ? "--" + name : "-" + name;
}
