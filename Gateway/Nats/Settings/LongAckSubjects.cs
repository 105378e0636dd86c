namespace Bayou.Gateway.Settings;

/// <summary>
/// Translates patterns for the short subjects of acks and flow control to the long ones, which have a domain and an account before the stream. The server
/// chooses the form, so permissions and imports that name a stream must hold for both.
/// </summary>
internal static class LongAckSubjects
{
    /// <summary>The beginnings of these subjects, each with the number of tokens that follow it in the short form.</summary>
    private static readonly (string Prefix, int Tokens)[] Kinds = [("$JS.ACK.", 7), ("$JS.FC.", 3)];

    /// <summary>The patterns for the long form of what a pattern matches; none if it is of other subjects, or matches the long form itself.</summary>
    public static string[] TranslatePattern(string pattern)
    {
        var (prefix, count) = Array.Find(Kinds, kind => pattern.StartsWith(kind.Prefix, StringComparison.Ordinal));
        if (prefix is null || pattern.AsSpan().IndexOfAny(' ', '\t') >= 0)
        {
            return [];
        }

        var tokens = pattern[prefix.Length..].Split('.');
        if (tokens.Length > count || (tokens[^1] == ">" && Array.TrueForAll(tokens[..^1], static token => token == "*")))
        {
            return [];
        }

        if (tokens[^1] == ">")
        {
            // Filled up to the length of the long form, so that it matches no short subject of another stream.
            return [$"{prefix}*.*.{string.Join('.', [.. tokens[..^1], .. Enumerable.Repeat("*", count - tokens.Length)])}.>"];
        }

        var exact = $"{prefix}*.*.{string.Join('.', tokens)}";
        return tokens.Length == count ? [exact, exact + ".>"] : [];
    }
}
