namespace Bayou.Hosting.Configuration.Language;

/// <summary>
/// Reads the configuration language of nats-server into a tree in which every key knows its file, line and column.
/// <code>
/// file    = (entry end | '{' body)*                   a stray '}' at the very end is tolerated
/// body    = (entry end)* '}'
/// entry   = "include" path | key ('=' | ':')? value
/// value   = scalar | '$' name | '[' (value (',' | newline))* ']' | '{' body
/// end     = newline | ',' | ';' | end of file | '}'
/// </code>
/// <c>#</c> and <c>//</c> begin a comment wherever an entry or an element may begin or end. A variable is looked up
/// among the keys already read, from the innermost map outwards, then in the environment.
/// </summary>
internal sealed class ConfigParser
{
    /// <summary>Limit for nested maps, arrays and includes: real configurations stay below it, and the stack is finite.</summary>
    public const int MaxDepth = 64;

    private readonly ConfigCursor _cursor;
    private readonly ConfigLexer _lexer;
    private readonly ConfigReadContext _context;
    private readonly string _source;
    private readonly IReadOnlyList<string> _including;
    private readonly VariableScopes _variables;
    private int _depth;
    private int _bareSecretLine;

    private ConfigParser(string text, string source, ConfigReadContext context, IReadOnlyList<string> including, IReadOnlyList<string> resolving)
    {
        _cursor = new ConfigCursor(InvisibleCharacters.RemoveFrom(text), source);
        _lexer = new ConfigLexer(_cursor);
        _context = context;
        _source = source;
        _including = including;
        _variables = new VariableScopes(() => InnerContext, resolving);
    }

    /// <summary>Reads a file and everything it includes.</summary>
    /// <exception cref="ConfigSyntaxException">The file or one of its includes cannot be read.</exception>
    public static ConfigMap ParseFile(string path, ConfigReadContext context)
    {
        try
        {
            return ParseText(context.ReadFile(path), path, context);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new ConfigSyntaxException($"configuration file \"{path}\" cannot be read: {Reason(failure)}", SourceLocation.None);
        }
    }

    /// <summary>Reads a text; <paramref name="source"/> names it in messages and is what includes are relative to.</summary>
    /// <exception cref="ConfigSyntaxException">The text is not in the language.</exception>
    public static ConfigMap ParseText(string text, string source, ConfigReadContext context) =>
        new ConfigParser(text, source, context, [Path.GetFullPath(source)], []).ParseTop();

    /// <summary>Reads a lone value the way the text of an environment variable is read.</summary>
    /// <exception cref="ConfigSyntaxException">The text is not in the language, or more than one value.</exception>
    internal static ConfigValue ParseValue(string text, string source, ConfigReadContext context, IReadOnlyList<string> resolving) =>
        new ConfigParser("value=" + text, source, context, [], resolving).ParseTop().Entries is [var entry]
            ? entry.Value
            : throw new ConfigSyntaxException("parse error: expected one value");

    /// <summary>The context for a file or a variable that is read at the current place.</summary>
    private ConfigReadContext InnerContext => _context with { Depth = _context.Depth + _depth + 1 };

    private ConfigMap ParseTop()
    {
        if (_context.Depth > MaxDepth)
        {
            throw _cursor.Error($"blocks, lists, includes and variables are nested more than {MaxDepth} deep");
        }

        var map = new ConfigMap();
        using var scope = _variables.Enter(map);
        while (true)
        {
            _cursor.SkipSpacesAndComments();
            if (_cursor.IsAtEnd)
            {
                return map;
            }

            if (_cursor.Skip('{'))
            {
                ParseBody(map);
            }
            else if (!SkipStrayBrace())
            {
                ParseEntry(map);
            }
            else
            {
                continue;
            }

            EndTopEntry();
        }
    }

    private bool SkipStrayBrace()
    {
        var location = _cursor.Location;
        if (!_cursor.Skip('}'))
        {
            return false;
        }

        _cursor.SkipSpacesAndComments();
        return _cursor.IsAtEnd ? true : throw new ConfigSyntaxException("parse error: this '}' ends no block", location);
    }

    private void EndTopEntry()
    {
        _cursor.SkipBlanks();
        if (_cursor.IsAtEnd || _cursor.IsAtComment || _cursor.IsAtLineEnd)
        {
            return;
        }

        if (_cursor.Current is not (',' or ';' or '}'))
        {
            throw ErrorAfterValue("a new line");
        }

        _cursor.Take();
    }

    /// <summary>Reads entries up to the closing brace, whose opening one is already taken.</summary>
    private void ParseBody(ConfigMap map)
    {
        var firstLine = _cursor.Location.Line;
        Descend();
        while (true)
        {
            _cursor.SkipSpacesAndComments();
            if (_cursor.IsAtEnd)
            {
                throw _cursor.Error($"the block that begins on line {firstLine} has no closing '}}'");
            }

            if (_cursor.Skip('}'))
            {
                break;
            }

            if (_cursor.Skip('{'))
            {
                throw _cursor.Error("expected a key before '{'");
            }

            if (_cursor.Current is ']' or ',' or ';')
            {
                throw _cursor.Error($"expected a key or '}}' in a block, but found {_cursor.Shown}");
            }

            ParseEntry(map);
            EndBodyEntry();
        }

        _depth--;
    }

    private void EndBodyEntry()
    {
        _cursor.SkipBlanks();
        if (_cursor.IsAtComment || _cursor.IsAtLineEnd || _cursor.Current == '}')
        {
            return;
        }

        if (!_cursor.Skip(',') && !_cursor.Skip(';'))
        {
            throw ErrorAfterValue("',', a new line or '}'");
        }
    }

    private void ParseEntry(ConfigMap map)
    {
        if (_cursor.Current is '=' or ':')
        {
            throw _cursor.Error($"expected a key before {_cursor.Shown}");
        }

        var location = _cursor.Location;
        var key = _lexer.ReadKey(out var isQuoted);
        if (!isQuoted && _cursor.IsAtSpace && string.Equals(key, "include", StringComparison.OrdinalIgnoreCase))
        {
            Include(_lexer.ReadIncludePath(), location, map);
            return;
        }

        _cursor.SkipSpaces();
        if (_cursor.IsAtEnd)
        {
            throw new ConfigSyntaxException("parse error: expected a value after this key", location);
        }

        if (_cursor.Skip('=') || _cursor.Skip(':'))
        {
            _cursor.SkipBlanks();
        }

        var mayBeSecret = location.Line == _bareSecretLine;
        map.Set(new ConfigEntry(key, location, ParseValue(_context.IsSecret(key))) { MayBeSecret = mayBeSecret });
    }

    private ConfigValue ParseValue(bool isSecret)
    {
        if (_cursor.Skip('['))
        {
            return ParseArray(isSecret);
        }

        if (_cursor.Skip('{'))
        {
            var map = new ConfigMap();
            using var scope = _variables.Enter(map);
            ParseBody(map);
            return map;
        }

        if (isSecret && !_lexer.IsAtQuote && _cursor.Current != '$')
        {
            _bareSecretLine = _cursor.Location.Line;
        }

        var scalar = _lexer.ReadScalar();
        return scalar.Kind == ScalarKind.Variable ? _variables.Resolve(scalar, isSecret) : ScalarConverter.Convert(scalar);
    }

    private ConfigArray ParseArray(bool isSecret)
    {
        Descend();
        var items = new List<ConfigValue>();
        while (true)
        {
            _cursor.SkipSpacesAndComments();
            if (_cursor.Skip(']'))
            {
                break;
            }

            if (_cursor.IsAtEnd || _cursor.Current is ',' or '}')
            {
                throw _cursor.Error($"expected a value or ']' in a list, but found {_cursor.Shown}");
            }

            items.Add(ParseValue(isSecret));
            EndArrayItem();
        }

        _depth--;
        return new ConfigArray(items);
    }

    private void EndArrayItem()
    {
        _cursor.SkipBlanks();
        if (_cursor.IsAtComment || _cursor.IsAtLineEnd || _cursor.Current == ']')
        {
            return;
        }

        if (!_cursor.Skip(','))
        {
            throw ErrorAfterValue("',', a new line or ']'");
        }
    }

    private void Include(string path, SourceLocation location, ConfigMap map)
    {
        // nats-server looks below the including file even for an absolute path. Releases have taken that as it is, so they still do if it is there.
        var folder = Path.GetDirectoryName(_source) is { Length: > 0 } named ? named : Path.IsPathRooted(path) ? "." : "";
        var file = Path.IsPathRooted(path) && !Exists(path) && Exists(Path.Join(folder, path)) ? Path.Join(folder, path) : Path.Combine(folder, path);
        var identity = Path.GetFullPath(file);
        if (_including.Contains(identity, StringComparer.Ordinal))
        {
            throw new ConfigSyntaxException($"include file \"{path}\" includes itself", location);
        }

        if (_including.Count == MaxDepth)
        {
            throw new ConfigSyntaxException($"include file \"{path}\" is nested more than {MaxDepth} deep", location);
        }

        try
        {
            var included = new ConfigParser(_context.ReadFile(file), file, InnerContext, [.. _including, identity], []).ParseTop();
            foreach (var entry in included.Entries)
            {
                map.Set(entry);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new ConfigSyntaxException($"include file \"{file}\" cannot be read: {Reason(failure)}", location);
        }
    }

    private bool Exists(string file)
    {
        try
        {
            _context.ReadFile(file);
            return true;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The include reports the other failures.
            return failure is not (FileNotFoundException or DirectoryNotFoundException);
        }
    }

    private ConfigSyntaxException ErrorAfterValue(string expected) =>
        _cursor.Error($"expected {expected} after the value, but found {_cursor.Shown}; put a value with spaces in quotes");

    private void Descend()
    {
        if (++_depth > MaxDepth)
        {
            throw _cursor.Error($"blocks and lists are nested more than {MaxDepth} deep");
        }
    }

    private static string Reason(Exception failure) => failure switch
    {
        FileNotFoundException or DirectoryNotFoundException => "no such file or directory",
        UnauthorizedAccessException => "permission denied",
        _ => failure.Message,
    };
}

/// <summary>Access to the environment variables and files that reading a configuration needs.</summary>
/// <param name="ReadVariable">The value of an environment variable; null where it is not set.</param>
/// <param name="ReadFile">The text of a file; throws <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>.</param>
/// <param name="IsSecret">Whether the value of a key must not appear in a message. The schema knows that, the language does not.</param>
internal sealed record ConfigReadContext(Func<string, string?> ReadVariable, Func<string, string> ReadFile, Func<string, bool> IsSecret)
{
    /// <summary>The blocks, lists, includes and variables around the text that is read.</summary>
    public int Depth { get; init; }
}
