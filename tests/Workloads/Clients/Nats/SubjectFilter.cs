namespace Bayou.Workloads.Clients.Nats;

/// <summary>The wildcards of subjects.</summary>
internal static class SubjectFilter
{
    /// <summary>Whether a filter matches a subject, or all subjects of another filter.</summary>
    public static bool Covers(string filter, string other)
    {
        var (wide, narrow) = (filter.Split('.'), other.Split('.'));
        return (wide[^1] == ">" ? narrow.Length >= wide.Length : narrow.Length == wide.Length)
            && wide.Zip(narrow).All(static pair => pair.First == ">" || pair.First == pair.Second || (pair.First == "*" && pair.Second != ">"));
    }
}
