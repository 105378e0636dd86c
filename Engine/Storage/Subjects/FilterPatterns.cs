using System.Text;
using Bayou.Records;

namespace Bayou.Storage.Subjects;

/// <summary>Uses a <see cref="PatternTree{T}"/> with all patterns of a filter.</summary>
public static class FilterPatterns
{
    public static void Add<T>(this PatternTree<T> tree, SubjectFilter filter, T item)
        where T : class
    {
        foreach (var pattern in filter.Patterns)
        {
            tree.Add(Encoding.UTF8.GetString(pattern), item);
        }
    }

    public static void Remove<T>(this PatternTree<T> tree, SubjectFilter filter, T item)
        where T : class
    {
        foreach (var pattern in filter.Patterns)
        {
            tree.Remove(Encoding.UTF8.GetString(pattern), item);
        }
    }

    /// <summary>The items whose filters have a subject in common with this filter, once per pair of overlapping patterns.</summary>
    public static IEnumerable<T> FindOverlapping<T>(this PatternTree<T> tree, SubjectFilter filter)
        where T : class => filter.Patterns.SelectMany(pattern => tree.FindOverlapping(Encoding.UTF8.GetString(pattern)));
}
