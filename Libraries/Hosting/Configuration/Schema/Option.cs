using System.Text.RegularExpressions;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>Makes options, so that a schema reads as a table.</summary>
internal static partial class Option
{
    public static ConfigOption<T> Boolean<T>(string name, Func<T, bool, T> set) => Scalar(name, OptionType.Boolean, set);

    public static ConfigOption<T> Integer<T>(string name, Func<T, long, T> set) => Scalar(name, OptionType.Integer, set);

    /// <summary>A number that the server keeps in 32 bits.</summary>
    public static ConfigOption<T> Int32<T>(string name, Func<T, int, T> set) =>
        Integer<T>(name, (target, value) => set(target, (int)value)).Within(int.MinValue, int.MaxValue);

    public static ConfigOption<T> String<T>(string name, Func<T, string, T> set) => Scalar(name, OptionType.String, set);

    /// <summary>
    /// An option that takes the path of a file. If the file's content is given instead, the error does not repeat it, since it may be secret.
    /// </summary>
    public static ConfigOption<T> File<T>(string name, Func<T, string, T> set) => Checked<T>(name, OptionType.String, (target, value, entry, reader) =>
    {
        if (!FileContent().IsMatch((string)value))
        {
            return set(target, (string)value);
        }

        reader.AddError(entry, $"{entry.Key} must be the path of a file, not its content");
        return target;
    });

    public static ConfigOption<T> Duration<T>(string name, Func<T, TimeSpan, T> set) => Scalar(name, OptionType.Duration, set);

    public static ConfigOption<T> Seconds<T>(string name, Func<T, TimeSpan, T> set) => Scalar(name, OptionType.Seconds, set);

    public static ConfigOption<T> Address<T>(string name, Func<T, ListenAddress, T> set) => Scalar(name, OptionType.Address, set);

    /// <summary>An option whose value needs checks beyond its type.</summary>
    public static ConfigOption<T> Checked<T>(string name, OptionType type, Func<T, object, ConfigEntry, SchemaReader, T> set) => new()
    {
        Name = name,
        Type = type,
        Apply = (target, entry, reader) => reader.TryConvert(entry, type, out var value) ? set(target, value, entry, reader) : target,
    };

    /// <summary>A block whose options set the same target as the enclosing block.</summary>
    public static ConfigOption<T> Block<T>(string name, OptionSchema<T> schema) =>
        Block<T>(name, schema, (target, entry, reader) => reader.ReadBlock(schema, entry, name, target));

    /// <summary>A block with its own reading function, for options that set another object first.</summary>
    public static ConfigOption<T> Block<T>(string name, IOptionNames children, Func<T, ConfigEntry, SchemaReader, T> apply) =>
        new() { Name = name, Type = OptionType.Block, Children = children, Apply = apply };

    /// <summary>An option that is known and type-checked but has no effect today. The warning gives <paramref name="because"/> as the reason.</summary>
    public static ConfigOption<T> NotYet<T>(string name, OptionType type = OptionType.Any, string because = "") => new()
    {
        Name = name,
        Type = type,
        Effect = OptionEffect.NotYet,
        Apply = (target, entry, reader) =>
        {
            // A switch that is off needs no warning.
            if (reader.TryConvert(entry, type, out var value) && value is not false)
            {
                reader.AddWithoutEffect(entry, because);
            }

            return target;
        },
    };

    /// <summary>An option that other blocks have, and that is an error in this one.</summary>
    public static ConfigOption<T> Wrong<T>(string name, string message) => new()
    {
        Name = name,
        Type = OptionType.Any,
        Effect = OptionEffect.Unavailable,
        Apply = (target, entry, reader) =>
        {
            reader.AddError(entry, message);
            return target;
        },
    };

    /// <summary>An option that is known but refused, since it is not implemented. The message says what to do <paramref name="instead"/>.</summary>
    public static ConfigOption<T> Refused<T>(string name, string instead, OptionType type = OptionType.Any) => new()
    {
        Name = name,
        Type = type,
        Effect = OptionEffect.Refused,
        Apply = (target, entry, reader) =>
        {
            if (reader.TryConvert(entry, type, out var value) && value is not false)
            {
                reader.AddUnprotected(entry, instead);
            }

            return target;
        },
    };

    private static ConfigOption<T> Scalar<T, TValue>(string name, OptionType type, Func<T, TValue, T> set) =>
        Checked<T>(name, type, (target, value, _, _) => set(target, (TValue)value));

    /// <summary>PEM, a private key of NATS, or a JWT.</summary>
    [GeneratedRegex("-----BEGIN|^S[A-Z2-7]{57}$|^eyJ", RegexOptions.None, 1000)]
    private static partial Regex FileContent();
}

/// <summary>Kinds of values.</summary>
internal enum OptionType
{
    /// <summary>true, false, yes, no, on, off.</summary>
    Boolean,

    /// <summary>A whole number; size suffixes apply.</summary>
    Integer,

    /// <summary>A text.</summary>
    String,

    /// <summary>A duration as Go writes it; a bare number counts seconds.</summary>
    Duration,

    /// <summary>A number of seconds, perhaps with a fraction, or a duration.</summary>
    Seconds,

    /// <summary>A port, or host:port.</summary>
    Address,

    /// <summary>A list of texts; from a text without a type, separated by commas.</summary>
    Strings,

    /// <summary>A map of options.</summary>
    Block,

    /// <summary>Any value; not checked.</summary>
    Any,
}
