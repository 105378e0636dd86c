using System.Text.RegularExpressions;
using Bayou.Unit.Tidy;

namespace Bayou.Unit.Silo;

/// <summary>Pages for users: the README, SECURITY.md and those in <c>docs</c>. The READMEs of folders are for readers of the code.</summary>
internal static partial class Pages
{
    public static IReadOnlyList<string> All { get; } =
        [.. SourceTree.Files(".md").Where(static path => path is "README.md" or "SECURITY.md" || path.StartsWith("docs/", StringComparison.Ordinal))];

    /// <summary>Text of a page without the tables that are printed from the code.</summary>
    public static string Read(string page) => Printed().Replace(SourceTree.Read(page), "");

    [GeneratedRegex("<!-- printed: .*?<!-- end -->", RegexOptions.Singleline, 1000)]
    private static partial Regex Printed();
}
