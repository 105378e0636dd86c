namespace Bayou.Grains.Interfaces;

/// <summary>Names and patterns of channels. They match as subjects do: see <see cref="Records.Wildcards"/>.</summary>
public static class ChannelPattern
{
    /// <summary>The pattern that matches every channel.</summary>
    public const string All = ">";

    /// <summary>Whether the text is a valid name or pattern: wildcards are whole tokens, <c>&gt;</c> comes only last, and no token is empty.</summary>
    public static bool IsValid(string pattern)
    {
        var tokens = pattern.Split('.');
        return !Array.Exists(tokens, static token => token.Length == 0 || (token.Length > 1 && token.AsSpan().ContainsAny('*', '>')))
            && !tokens.AsSpan(0, tokens.Length - 1).Contains(">");
    }
}
