using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Tells payloads that are text from those that people are better shown as bytes.</summary>
public static class TextPayload
{
    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>False if it is no UTF-8, or has control characters that texts do not have.</summary>
    public static bool TryRead(ReadOnlySpan<byte> payload, [NotNullWhen(true)] out string? text)
    {
        try
        {
            text = Strict.GetString(payload);
            if (!text.Any(IsBinary))
            {
                return true;
            }
        }
        catch (DecoderFallbackException)
        {
            // No text.
        }

        text = null;
        return false;
    }

    /// <summary>All but BEL to CR, and ESC, which colours the lines of logs.</summary>
    private static bool IsBinary(char character) => character is < '\a' or (> '\r' and < ' ' and not '\e') or '\x7f';
}
