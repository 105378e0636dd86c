using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Bayou.Hosting.Configuration.Language;

/// <summary>
/// Reads keys and simple values. The language has no tokens that could be told apart without context (<c>a:b</c> is a
/// key with a value at the start of a line and a string after an equals sign), so the parser asks for what it expects.
/// <code>
/// key     = '"' any* '"' | "'" any* "'" | bare up to a space, '=' or ':'
/// string  = '"' (any | escape)* '"' | "'" any* "'" | block | bare
/// bare    = up to a blank, a line end, ',' ';' ']' '}', or a closing "'"
/// block   = '(' any* newline ')'                      with the ')' alone on its line
/// integer = '-'? digit+ (size 'b'? 'i'?)?             size is one of k m g t p e
/// float   = '-'? digit+ '.' digit+
/// date    = YYYY-MM-DDThh:mm:ssZ
/// </code>
/// Curved quotes, as word processors and web pages produce them, count as quotes.
/// </summary>
internal sealed class ConfigLexer(ConfigCursor cursor)
{
    private const string SizeLetters = "kKmMgGtTpPeE";

    private const string CurvedQuotes = "‘’‚‛";
    private const string CurvedDoubleQuotes = "“”„‟";

    /// <summary>Whether a string in quotes begins here.</summary>
    public bool IsAtQuote => Closing(cursor.Current).Length > 0;

    /// <summary>Reads a key; <paramref name="isQuoted"/> tells a key from a keyword.</summary>
    public string ReadKey(out bool isQuoted)
    {
        isQuoted = IsAtQuote;
        if (isQuoted)
        {
            // nats-server takes a key as it stands, backslashes too. Only the escapes that JSON writers produce are decoded.
            var isJson = cursor.Current == '"';
            var key = ReadRaw(cursor.Take());
            return isJson && key.Contains("\\u", StringComparison.Ordinal) ? DecodeKey(key) : key;
        }

        var start = cursor.Index;
        do
        {
            cursor.Take();
        }
        while (!cursor.IsAtSpace && !cursor.IsAtEnd && cursor.Current is not ('=' or ':'));
        return cursor.Since(start);
    }

    /// <summary>Reads the path after <c>include</c>.</summary>
    public string ReadIncludePath()
    {
        cursor.SkipBlanks();
        if (cursor.IsAtLineEnd || cursor.IsAtEnd || cursor.Current is '[' or '{' or '(' or '-' or '\\' || char.IsAsciiDigit(cursor.Current))
        {
            throw cursor.Error($"expected the path of a file after include, but found {cursor.Shown}");
        }

        var path = IsAtQuote ? ReadRaw(cursor.Take()) : ReadBarePath();
        return path.Length > 0 ? path : throw cursor.Error("the path after include is empty");
    }

    private string ReadBarePath()
    {
        var start = cursor.Index;
        while (!cursor.IsAtBlank && !cursor.IsAtLineEnd && !cursor.IsAtEnd && cursor.Current is not (';' or '}' or '\''))
        {
            cursor.Take();
        }

        var path = cursor.Since(start);
        cursor.Skip('\'');
        return path;
    }

    /// <summary>Reads a value that is neither an array nor a map.</summary>
    public ConfigScalar ReadScalar()
    {
        var location = cursor.Location;
        switch (cursor.Current)
        {
            case '\'':
            case var curved when CurvedQuotes.Contains(curved, StringComparison.Ordinal):
                return new(ScalarKind.String, ReadRaw(cursor.Take()), location);
            case '"':
            case var curved when CurvedDoubleQuotes.Contains(curved, StringComparison.Ordinal):
                return new(ScalarKind.String, ReadEscaped(cursor.Take()), location);
            case '(':
                cursor.Take();
                return new(ScalarKind.String, ReadBlock(), location);
            case '.':
                throw cursor.Error("a number needs a digit before its '.'");
            case '\n' or '\r':
                throw cursor.Error("expected a value but found the end of the line");
            case '-':
                return ReadNumber(location);
            case var first when char.IsAsciiDigit(first):
                return ReadNumber(location);
            default:
                return ReadBare("", location);
        }
    }

    /// <summary>The characters that close a string opened by this quote; empty if it is no quote. Languages differ in which curved quote closes.</summary>
    private static string Closing(char quote) => quote switch
    {
        '"' or '\'' => quote.ToString(),
        _ when CurvedQuotes.Contains(quote, StringComparison.Ordinal) => CurvedQuotes + "'",
        _ when CurvedDoubleQuotes.Contains(quote, StringComparison.Ordinal) => CurvedDoubleQuotes + '"',
        _ => "",
    };

    private static string DecodeKey(string key)
    {
        try
        {
            return JsonElement.Parse($"\"{key}\"").GetString()!;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            // The key is not valid JSON, so its backslashes are taken literally.
            return key;
        }
    }

    private string ReadRaw(char quote)
    {
        var closing = Closing(quote);
        var (start, firstLine) = (cursor.Index, cursor.Location.Line);
        while (!closing.Contains(cursor.Current, StringComparison.Ordinal))
        {
            if (cursor.IsAtEnd)
            {
                throw cursor.Error($"the string that begins on line {firstLine} has no closing {quote}");
            }

            cursor.Take();
        }

        var text = cursor.Since(start);
        cursor.Take();
        return text;
    }

    private string ReadEscaped(char quote)
    {
        var closing = Closing(quote);
        var firstLine = cursor.Location.Line;
        var text = new StringBuilder();
        while (!closing.Contains(cursor.Current, StringComparison.Ordinal))
        {
            if (cursor.IsAtEnd)
            {
                throw cursor.Error($"the string that begins on line {firstLine} has no closing {quote}");
            }

            text.Append(cursor.Current == '\\' ? ReadEscape() : cursor.Take().ToString());
        }

        cursor.Take();
        return text.ToString();
    }

    private string ReadEscape()
    {
        cursor.Take();
        if (cursor.Skip('x'))
        {
            return ReadHex(2, "two hexadecimal digits after \\x").ToString();
        }

        if (cursor.Skip('u'))
        {
            return ReadUnicode();
        }

        var meant = cursor.Current switch
        {
            't' => "\t",
            'n' => "\n",
            'r' => "\r",
            'b' => "\b",
            'f' => "\f",
            '"' or '\\' or '/' => cursor.Current.ToString(),
            _ => throw cursor.Error("invalid escape sequence; allowed are \\xXX and those of JSON. In '...' a backslash stands for itself"),
        };
        cursor.Take();
        return meant;
    }

    /// <summary>Reads the digits of <c>\uXXXX</c>, and the second escape of a character that JSON writes as a surrogate pair.</summary>
    private string ReadUnicode()
    {
        const string Digits = "four hexadecimal digits after \\u";
        var first = ReadHex(4, Digits);
        if (!char.IsSurrogate(first))
        {
            return first.ToString();
        }

        return cursor.Skip('\\') && cursor.Skip('u') && ReadHex(4, Digits) is var second && char.IsSurrogatePair(first, second)
            ? new string([first, second])
            : throw cursor.Error("\\u stands for half of a surrogate pair");
    }

    private char ReadHex(int digits, string expected)
    {
        var start = cursor.Index;
        for (var digit = 0; digit < digits; digit++)
        {
            if (!char.IsAsciiHexDigit(cursor.Current))
            {
                throw cursor.Error($"expected {expected}, but found {cursor.Shown}");
            }

            cursor.Take();
        }

        return (char)int.Parse(cursor.Since(start), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
    }

    private string ReadBlock()
    {
        var (start, firstLine) = (cursor.Index, cursor.Location.Line);
        for (var previous = ConfigCursor.End; ; previous = cursor.Take())
        {
            if (cursor.IsAtEnd)
            {
                throw cursor.Error($"the string that begins with '(' on line {firstLine} has no closing ')' alone on a line");
            }

            if (cursor.Current == ')' && ConfigCursor.IsLineEnd(previous) && (cursor.Following == ConfigCursor.End || ConfigCursor.IsLineEnd(cursor.Following)))
            {
                break;
            }
        }

        var text = cursor.Since(start);
        cursor.Take();
        return text;
    }

    /// <summary>Reads the rest of an unquoted value whose beginning is already taken.</summary>
    private ConfigScalar ReadBare(string beginning, SourceLocation location)
    {
        var text = new StringBuilder(beginning).Append(cursor.TakePlain());
        var isPlain = beginning.Length == 0;
        while (!cursor.IsAtEnd && !cursor.IsAtLineEnd && !cursor.IsAtBlank && cursor.Current is not (',' or ';' or ']' or '}'))
        {
            if (cursor.Skip('\''))
            {
                return new(ScalarKind.String, text.ToString(), location);
            }

            var isEscape = cursor.Current == '\\';
            isPlain &= !isEscape;
            text.Append(isEscape ? ReadEscape() : cursor.Take().ToString()).Append(cursor.TakePlain());
        }

        var value = text.ToString();
        if (isPlain && value.StartsWith('$'))
        {
            return new(ScalarKind.Variable, value[1..], location);
        }

        return new(isPlain && IsBoolean(value) ? ScalarKind.Boolean : ScalarKind.String, value, location);
    }

    private static bool IsBoolean(string value) =>
        value.Length <= 5 && value.ToUpperInvariant() is "TRUE" or "FALSE" or "YES" or "NO" or "ON" or "OFF";

    /// <summary>
    /// Reads what begins like a number. Addresses, durations and versions begin like one too, so whatever turns out
    /// not to be a number becomes a string, except after a minus sign.
    /// </summary>
    private ConfigScalar ReadNumber(SourceLocation location)
    {
        var start = cursor.Index;
        var isNegative = cursor.Skip('-');
        if (!char.IsAsciiDigit(cursor.Current))
        {
            throw cursor.Error($"expected a digit after the '-', but found {cursor.Shown}");
        }

        SkipDigits();
        if (cursor.Current == '.')
        {
            return ReadFraction(start, location);
        }

        if (cursor.Current == '-' && !isNegative)
        {
            return ReadDate(start, location);
        }

        if (SizeLetters.Contains(cursor.Current, StringComparison.Ordinal))
        {
            cursor.Take();
            while (cursor.Current is 'b' or 'B' or 'i' or 'I')
            {
                cursor.Take();
            }

            if (!IsAtNumberEnd)
            {
                return ReadBare(cursor.Since(start), location);
            }
        }
        else if (!IsAtNumberEnd && !isNegative)
        {
            cursor.Take();
            return ReadBare(cursor.Since(start), location);
        }

        return new(ScalarKind.Integer, cursor.Since(start), location);
    }

    private bool IsAtNumberEnd =>
        cursor.IsAtEnd || cursor.IsAtLineEnd || cursor.IsAtBlank || cursor.Current is ',' or ';' or ']' or '}';

    private void SkipDigits()
    {
        while (char.IsAsciiDigit(cursor.Current))
        {
            cursor.Take();
        }
    }

    private ConfigScalar ReadFraction(int start, SourceLocation location)
    {
        cursor.Take();
        if (!char.IsAsciiDigit(cursor.Current))
        {
            throw cursor.Error($"a number needs a digit after its '.', but found {cursor.Shown}");
        }

        SkipDigits();
        if (cursor.Current != '.')
        {
            return new(ScalarKind.Float, cursor.Since(start), location);
        }

        // A second dot: an address such as 127.0.0.1:4222.
        while (char.IsAsciiDigit(cursor.Current) || cursor.Current is '.' or ':' or '-')
        {
            cursor.Take();
        }

        return new(ScalarKind.String, cursor.Since(start), location);
    }

    private ConfigScalar ReadDate(int start, SourceLocation location)
    {
        foreach (var expected in "-00-00T00:00:00Z"[(cursor.Index - start == 4 ? 0 : 16)..])
        {
            if (expected == '0' ? !char.IsAsciiDigit(cursor.Current) : cursor.Current != expected)
            {
                throw cursor.Error($"expected a date such as 2006-01-02T15:04:05Z, but found {cursor.Shown}; put a string in quotes");
            }

            cursor.Take();
        }

        if (cursor.Index - start != 20)
        {
            throw cursor.Error("expected a date such as 2006-01-02T15:04:05Z; put a string in quotes");
        }

        return new(ScalarKind.Date, cursor.Since(start), location);
    }
}
