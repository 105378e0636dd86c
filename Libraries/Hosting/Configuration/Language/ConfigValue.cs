using System.Globalization;

namespace Bayou.Hosting.Configuration.Language;

/// <summary>
/// A value of the configuration language, with two forms for messages: as it was written, and its kind alone.
/// </summary>
internal abstract record ConfigValue
{
    /// <summary>Kind of value, for messages about a secret: <c>a string</c>, <c>a number</c>, <c>a block</c>...</summary>
    public abstract string Kind { get; }

    /// <summary>The value as messages show it; blocks and lists are too long for that.</summary>
    public virtual string Shown => Kind;
}

/// <summary>A quoted, bare or block string.</summary>
internal sealed record ConfigString(string Text) : ConfigValue
{
    public override string Kind => "a string";

    public override string Shown => $"\"{Text}\"";
}

/// <summary>A whole number, its size suffix applied; <see cref="Text"/> is how it was written.</summary>
internal sealed record ConfigInteger(long Number, string Text) : ConfigValue
{
    public override string Kind => "a number";

    public override string Shown => Text;
}

/// <summary>A number with a fraction.</summary>
internal sealed record ConfigFloat(double Number) : ConfigValue
{
    public override string Kind => "a number";

    /// <summary>Keeps the point of a whole number, since the point is why a setting for whole numbers refuses it.</summary>
    public override string Shown => Number.ToString(double.IsInteger(Number) ? "F1" : null, CultureInfo.InvariantCulture);
}

/// <summary>true, false, yes, no, on, off.</summary>
internal sealed record ConfigBoolean(bool IsTrue) : ConfigValue
{
    public override string Kind => "a boolean";

    public override string Shown => IsTrue ? "true" : "false";
}

/// <summary>A point in time, always UTC.</summary>
internal sealed record ConfigDate(DateTimeOffset Time) : ConfigValue
{
    public override string Kind => "a date";
}

/// <summary>A list; its values may be of different types.</summary>
internal sealed record ConfigArray(IReadOnlyList<ConfigValue> Items) : ConfigValue
{
    public override string Kind => "a list";
}

/// <summary>
/// A text without a type of its own: from the command line, the environment or a JSON file. What it means is decided
/// by the option that receives it, so that <c>--user 007</c> is a name and <c>--port 007</c> a number.
/// </summary>
/// <param name="Text">The text.</param>
/// <param name="Meaning">The text parsed as a value of the language, if known already; null to parse it when needed.</param>
internal sealed record ConfigText(string Text, ConfigValue? Meaning = null) : ConfigValue
{
    public override string Kind => "a string";

    public override string Shown => $"\"{Text}\"";
}
