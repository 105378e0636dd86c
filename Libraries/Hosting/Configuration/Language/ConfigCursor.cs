using System.Buffers;

namespace Bayou.Hosting.Configuration.Language;

/// <summary>A place in a configuration text that knows its line and column.</summary>
internal sealed class ConfigCursor(string text, string source)
{
    /// <summary>Stands for the end of the text. A NUL in a file ends it too.</summary>
    public const char End = '\0';

    /// <summary>Characters without special meaning inside a value. Long values, such as a JWT, consist almost entirely of them.</summary>
    private static readonly SearchValues<char> Plain = SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.");

    private int _index;
    private int _line = 1;
    private int _lineStart;

    public char Current => _index < text.Length ? text[_index] : End;

    public char Following => _index + 1 < text.Length ? text[_index + 1] : End;

    public bool IsAtEnd => Current == End;

    public bool IsAtLineEnd => IsLineEnd(Current);

    /// <summary>Whether the cursor is at white space within a line, including the no-break space that web pages use.</summary>
    public bool IsAtBlank => IsAtSpace && !IsAtLineEnd;

    public bool IsAtSpace => char.IsWhiteSpace(Current);

    public bool IsAtComment => Current == '#' || (Current == '/' && Following == '/');

    public SourceLocation Location => new(source, _line, _index - _lineStart + 1);

    public int Index => _index;

    public char Take()
    {
        var taken = Current;
        if (_index < text.Length)
        {
            _index++;
        }

        if (IsLineEnd(taken) && !(taken == '\r' && Current == '\n'))
        {
            _line++;
            _lineStart = _index;
        }

        return taken;
    }

    /// <summary>Takes all plain characters up to the next other one.</summary>
    public ReadOnlySpan<char> TakePlain()
    {
        var rest = text.AsSpan(Math.Min(_index, text.Length));
        var length = rest.IndexOfAnyExcept(Plain);
        var taken = length < 0 ? rest : rest[..length];
        _index += taken.Length;
        return taken;
    }

    public string Since(int start) => text[start.._index];

    public bool Skip(char expected)
    {
        if (Current != expected)
        {
            return false;
        }

        Take();
        return true;
    }

    public void SkipBlanks()
    {
        while (IsAtBlank)
        {
            Take();
        }
    }

    public void SkipSpaces()
    {
        while (IsAtSpace)
        {
            Take();
        }
    }

    /// <summary>Skips a comment up to the end of its line; false where there is none.</summary>
    public bool SkipComment()
    {
        if (!IsAtComment)
        {
            return false;
        }

        while (!IsAtLineEnd && !IsAtEnd)
        {
            Take();
        }

        return true;
    }

    public void SkipSpacesAndComments()
    {
        do
        {
            SkipSpaces();
        }
        while (SkipComment());
    }

    public ConfigSyntaxException Error(string message) => new($"parse error: {message}", Location);

    /// <summary>Current character for messages. Letters and digits are not shown: they may be a password's.</summary>
    public string Shown => Current switch
    {
        End => "the end of the text",
        _ when IsAtLineEnd => "the end of the line",
        var other when char.IsLetterOrDigit(other) => "more text",
        var other => $"'{other}'",
    };

    /// <summary>Whether a character ends a line, on whatever system it was written.</summary>
    public static bool IsLineEnd(char character) => character is '\n' or '\r' or '\u0085' or '\u2028' or '\u2029';
}
