using System.CommandLine;
using System.CommandLine.Parsing;
using Microsoft.Extensions.Primitives;
using NATS.Client.Core;

namespace Bayou.Silo.Commands;

/// <summary><c>-H Name:value</c>, as the <c>nats</c> command has it.</summary>
internal static class HeaderOption
{
    public static Option<NatsHeaders?> Create() => new("--header", "-H")
    {
        Description = "Header of the message; may be repeated",
        HelpName = "name:value",
        Arity = ArgumentArity.OneOrMore,
        CustomParser = Parse,
    };

    private static NatsHeaders? Parse(ArgumentResult argument)
    {
        var headers = new NatsHeaders();
        foreach (var text in argument.Tokens.Select(static token => token.Value))
        {
            if (text.Split(':', 2) is not [{ Length: > 0 } name, var value] || name.AsSpan().ContainsAnyExceptInRange('!', '~')
                || value.Any(char.IsControl))
            {
                argument.AddError($"\"{PayloadText.Escape(text)}\" is no header such as Nats-Msg-Id:42, with a name in ASCII and a value on one line.");
                return null;
            }

            headers[name] = headers.TryGetValue(name, out var earlier) ? StringValues.Concat(earlier, value.Trim()) : value.Trim();
        }

        return headers;
    }
}
