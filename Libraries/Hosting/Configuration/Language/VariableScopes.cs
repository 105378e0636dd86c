namespace Bayou.Hosting.Configuration.Language;

/// <summary>
/// Resolves a <c>$reference</c>: from the nearest enclosing map that already has such a key, else from an environment variable. A variable may hold any text,
/// such as a password; for an option that takes no text, it is parsed as a value of the language.
/// </summary>
internal sealed class VariableScopes(Func<ConfigReadContext> findContext, IReadOnlyList<string> resolving)
{
    private readonly Stack<ConfigMap> _scopes = new();

    public Scope Enter(ConfigMap map)
    {
        _scopes.Push(map);
        return new Scope(_scopes);
    }

    /// <summary>Resolves a reference. In place of a secret the reference may be the secret itself, so messages do not repeat it.</summary>
    public ConfigValue Resolve(ConfigScalar reference, bool isSecret)
    {
        var name = reference.Text;

        // A bcrypt hash begins like a reference, and may be written without quotes.
        if (name.Length > 3 && name[0] == '2' && name[1] is 'a' or 'b' or 'x' or 'y' && name[2] == '$')
        {
            return new ConfigString("$" + name);
        }

        // The innermost map comes first out of a stack.
        foreach (var scope in _scopes)
        {
            if (scope.Find(name) is not { } entry)
            {
                continue;
            }

            entry.IsUsedAsVariable = true;
            return entry.Value;
        }

        var text = ReadEnvironment(reference) ?? throw new ConfigSyntaxException(
            isSecret
                ? "variable is not set, in the file or in the environment; put a secret that begins with '$' in quotes"
                : $"variable ${name} is not set, in the file or in the environment",
            reference.Location);
        return isSecret && text.Length == 0
            ? throw new ConfigSyntaxException($"variable ${name} is empty, but a password, token or key cannot be", reference.Location)
            : ToValue(text, name);
    }

    /// <summary>The trimmed text of an environment variable, following references to other variables; null if it is not set.</summary>
    private string? ReadEnvironment(ConfigScalar reference)
    {
        var (context, seen) = (findContext(), resolving.ToList());
        var name = reference.Text;
        while (true)
        {
            if (seen.Contains(name, StringComparer.Ordinal))
            {
                throw new ConfigSyntaxException($"variable ${name} refers to itself", reference.Location);
            }

            seen.Add(name);
            var text = context.ReadVariable(name)?.Trim();
            if (text is not ['$', .. var next] || context.ReadVariable(next) is null)
            {
                return text;
            }

            name = next;
        }
    }

    private ConfigText ToValue(string text, string name)
    {
        try
        {
            var meaning = ConfigParser.ParseValue(text, "$" + name, findContext(), [.. resolving, name]);

            // Quotes around the text are dropped, as nats-server does.
            return text is ['"' or '\'' or '(', ..] && meaning is ConfigString quoted ? new ConfigText(quoted.Text, quoted) : new ConfigText(text, meaning);
        }
        catch (ConfigSyntaxException)
        {
            return new ConfigText(text, new ConfigString(text));
        }
    }

    internal readonly struct Scope(Stack<ConfigMap> scopes) : IDisposable
    {
        public void Dispose() => scopes.Pop();
    }
}
