using System.Buffers;
using System.Text.RegularExpressions;

namespace Bayou.Hosting.Configuration.Language;

/// <summary>
/// Zero-width characters, which web pages put into long words and programs at the start of files. Users cannot see them, so they are ignored outside of quotes.
/// </summary>
internal static partial class InvisibleCharacters
{
    private static readonly SearchValues<char> All = SearchValues.Create("\u00AD\u200B\u200E\u200F\u2060\uFEFF");

    public static string RemoveFrom(string text) => text.AsSpan().ContainsAny(All) ? QuotedOrInvisible().Replace(text, "${quoted}") : text;

    /// <summary>Matches quoted text, comments and invisible characters. A quote inside a comment starts no string.</summary>
    [GeneratedRegex("""(?<quoted>"(\\.|[^"\\])*"|'[^']*'|(?<!\S)(\#|//).*)|[\u00AD\u200B\u200E\u200F\u2060\uFEFF]""", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex QuotedOrInvisible();
}
