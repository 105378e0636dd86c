namespace Bayou.Hosting.Configuration.Language;

/// <summary>Forms of a simple value, before it is given a meaning.</summary>
internal enum ScalarKind
{
    String,
    Boolean,
    Integer,
    Float,
    Date,
    Variable,
}

/// <summary>One simple value as the lexer found it.</summary>
internal readonly record struct ConfigScalar(ScalarKind Kind, string Text, SourceLocation Location);
