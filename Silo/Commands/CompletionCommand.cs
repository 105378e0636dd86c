using System.CommandLine;
using System.CommandLine.Completions;
using Bayou.Hosting.Configuration.CommandLine;

namespace Bayou.Silo.Commands;

/// <summary><c>bayou completion</c>: prints a script for a shell. The script asks this command at each tab, so it never has to be made again.</summary>
internal sealed class CompletionCommand(TextWriter output)
{
    public const string Name = "completion";

    private static readonly Dictionary<string, string> Scripts = new(StringComparer.Ordinal)
    {
        ["bash"] = """
            # In ~/.bashrc: eval "$(bayou completion bash)"
            _bayou() { COMPREPLY=($(bayou completion bash --line "${COMP_LINE:0:COMP_POINT}")); }
            complete -o default -F _bayou bayou
            """,
        ["zsh"] = """
            # In ~/.zshrc, after compinit: eval "$(bayou completion zsh)"
            _bayou() {
              local -a found=(${(f)"$(bayou completion zsh --line "${(j: :)words[1,CURRENT]}")"})
              if (( $#found )); then compadd -a found; else _files; fi
            }
            compdef _bayou bayou
            """,
        ["fish"] = """
            # bayou completion fish > ~/.config/fish/completions/bayou.fish
            complete --command bayou --arguments '(bayou completion fish --line (commandline --current-process --cut-at-cursor))'
            """,
        ["powershell"] = """
            # In $PROFILE: bayou completion powershell | Out-String | Invoke-Expression
            Register-ArgumentCompleter -Native -CommandName bayou -ScriptBlock {
              param($word, $command, $position)
              $length = $position - $command.Extent.StartOffset
              bayou completion powershell --line $command.Extent.Text.PadRight($length).Substring(0, $length)
            }
            """,
    };

    private readonly Argument<string> _shell = new("shell") { Description = "bash, zsh, fish or powershell" };
    private readonly Option<string?> _line = new("--line") { Description = "Print the words that may complete this command line", Hidden = true };

    public Command Create()
    {
        _shell.AcceptOnlyFromAmong([.. Scripts.Keys]);
        var command = new Command(Name, "Print the script with which a shell completes commands and options; its first line says where it goes")
        {
            _shell, _line,
        };
        command.SetAction(parse => output.Write(parse.GetValue(_line) is { } line
            ? string.Concat(Complete(parse.RootCommandResult.Command, line).Select(static word => word + "\n"))
            : Scripts[parse.GetValue(_shell)!] + "\n"));
        return command;
    }

    /// <summary>The words that the last one of a line may become.</summary>
    private static IEnumerable<string> Complete(Command root, string line)
    {
        var words = line.TrimStart().Split(' ');
        var (before, begun) = (words.Skip(1).SkipLast(1).Where(static word => word.Length > 0).ToList(), words.Length > 1 ? words[^1] : "");
        var command = before.Aggregate(root, static (above, word) => above.Subcommands.FirstOrDefault(one => IsCalled(one, word)) ?? above);
        var options = UsageErrors.OptionsOf(command).Where(static option => !option.Hidden).ToList();
        var candidates = command == root ? OfProgram(before, begun)
            : options.Find(option => option.Name == before[^1] && option.ValueType != typeof(bool)) is { } open ? ValuesOf(open)
            : begun.StartsWith('-') ? options.Select(static option => option.Name)
            : command.Subcommands.Select(static one => one.Name).Concat(command.Arguments.SelectMany(ValuesOf));
        return candidates.Where(word => word.StartsWith(begun, StringComparison.Ordinal)).Distinct().Order(StringComparer.Ordinal);
    }

    private static IEnumerable<string> OfProgram(List<string> before, string begun) =>
        begun.StartsWith('-') ? FlagTable.All.Where(static flag => flag.Group != FlagGroup.Later).SelectMany(static flag => flag.Names).Select(HelpText.Dashed)
        : before is [] or ["help"] ? HelpText.Commands.Select(static command => command.Name)
        : [];

    private static bool IsCalled(Command command, string word) => command.Name == word || command.Aliases.Contains(word);

    private static IEnumerable<string> ValuesOf(Symbol symbol) => symbol.GetCompletions(CompletionContext.Empty).Select(static item => item.Label);
}
