namespace Bayou.Hosting.Configuration.Language;

/// <summary>A text that is not in the configuration language, an include that cannot be read, a variable that is not set.</summary>
internal sealed class ConfigSyntaxException : Exception
{
    public ConfigSyntaxException()
        : this("the configuration cannot be read", SourceLocation.None)
    {
    }

    public ConfigSyntaxException(string message)
        : this(message, SourceLocation.None)
    {
    }

    public ConfigSyntaxException(string message, Exception innerException)
        : base(message, innerException)
    {
    }

    public ConfigSyntaxException(string message, SourceLocation location)
        : base(message) => Location = location;

    /// <summary>Where reading stopped.</summary>
    public SourceLocation Location { get; }
}

/// <summary>
/// Where a setting was written: a place in a file (lines and columns count from 1), or, without a line, the name of a
/// command line flag or an environment variable. Every message about a setting begins with it.
/// </summary>
internal readonly record struct SourceLocation(string Source, int Line = 0, int Column = 0)
{
    /// <summary>The origin of a default value.</summary>
    public static readonly SourceLocation None = new("");

    public override string ToString() => Line == 0 ? Source : $"{Source}:{Line}:{Column}";
}
