namespace Bayou.Gateway.Routing;

/// <summary>Computes the intersection of two subjects or patterns, which is itself a pattern.</summary>
internal static class SubjectOverlap
{
    /// <summary>Returns the intersection; null if no subject matches both.</summary>
    public static string? Find(string one, string other)
    {
        var (left, right) = (one.Split('.'), other.Split('.'));
        var common = new List<string>();
        for (var i = 0; i < Math.Max(left.Length, right.Length); i++)
        {
            if (i < left.Length && IsOpen(left, i))
            {
                return i < right.Length ? string.Join('.', common.Concat(right[i..])) : null;
            }

            if (i < right.Length && IsOpen(right, i))
            {
                return i < left.Length ? string.Join('.', common.Concat(left[i..])) : null;
            }

            if (i >= left.Length || i >= right.Length || (left[i] != right[i] && left[i] != "*" && right[i] != "*"))
            {
                return null;
            }

            common.Add(left[i] == "*" ? right[i] : left[i]);
        }

        return string.Join('.', common);
    }

    private static bool IsOpen(string[] tokens, int index) => index == tokens.Length - 1 && tokens[index] == ">";
}
