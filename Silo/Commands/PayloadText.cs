using System.Globalization;
using System.Text;
using Bayou.Gateway.Pages.Administration;

namespace Bayou.Silo.Commands;

/// <summary>
/// Formats a message for people: text as text, in one line, and anything else as hexadecimal digits. The publisher may have put in characters that control a
/// terminal or change the direction of the text; those are written as escapes.
/// </summary>
internal static class PayloadText
{
    private const char ZeroWidthNonJoiner = '\u200c';
    private const char ZeroWidthJoiner = '\u200d';

    public static string Of(ReadOnlySpan<byte> payload) =>
        TextPayload.TryRead(payload, out var text) ? Escape(text) : $"0x{Convert.ToHexStringLower(payload)}";

    /// <summary>Escapes unsafe characters. Also used for names, which come from other clients, too.</summary>
    public static string Escape(string text)
    {
        if (!text.Any(IsUnsafe))
        {
            return text;
        }

        var safe = new StringBuilder();
        foreach (var character in text)
        {
            safe.Append(character switch
            {
                '\n' => @"\n",
                '\r' => @"\r",
                '\t' => @"\t",
                _ when IsUnsafe(character) => string.Create(CultureInfo.InvariantCulture, $"\\u{(int)character:x4}"),
                _ => character.ToString(),
            });
        }

        return safe.ToString();
    }

    private static bool IsUnsafe(char character) => char.GetUnicodeCategory(character) switch
    {
        UnicodeCategory.Control or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator => true,
        UnicodeCategory.Format => character is not (ZeroWidthJoiner or ZeroWidthNonJoiner),
        _ => false,
    };
}
