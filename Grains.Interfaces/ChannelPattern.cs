namespace Bayou.Grains.Interfaces;

/// <summary>Names and patterns of channels, as NATS matches subjects: <c>*</c> stands for one token, <c>&gt;</c> for one or more at the end.</summary>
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

    /// <summary>Whether a pattern matches a channel name, or covers another pattern.</summary>
    public static bool Matches(string pattern, string channel)
    {
        var tokens = pattern.Split('.');
        var subject = channel.Split('.');
        for (var i = 0; i < tokens.Length; i++)
        {
            if (tokens[i] == ">")
            {
                return i == tokens.Length - 1 && i < subject.Length;
            }

            if (i >= subject.Length || (tokens[i] == "*" ? subject[i] == ">" : tokens[i] != subject[i]))
            {
                return false;
            }
        }

        return tokens.Length == subject.Length;
    }

    /// <summary>Whether some channel name could match both patterns.</summary>
    public static bool Overlap(string one, string other)
    {
        var left = one.AsSpan().Split('.');
        var right = other.AsSpan().Split('.');
        while (left.MoveNext())
        {
            if (!right.MoveNext())
            {
                return false;
            }

            var first = one.AsSpan(left.Current);
            var second = other.AsSpan(right.Current);
            if (first is ">" || second is ">")
            {
                return true;
            }

            if (first is not "*" && second is not "*" && !first.SequenceEqual(second))
            {
                return false;
            }
        }

        return !right.MoveNext();
    }
}
