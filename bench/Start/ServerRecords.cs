namespace Bayou.Start;

/// <summary>The folder in which servers have left their compiled methods and their counts.</summary>
internal static class ServerRecords
{
    /// <summary>The runtime optimizes no method that is called less often.</summary>
    private const int Busy = 1000;

    /// <summary>Writes the busy methods with their counts, or else the generic ones.</summary>
    public static (int Written, int LeftOut) WriteProfile(string folder, string path, bool withCounts)
    {
        var listed = FilesOf(folder, "methods").SelectMany(File.ReadLines).Distinct(StringComparer.Ordinal).Select(MethodName.Parse).ToList();
        var methods = withCounts
            ? FindBusy(listed.ToLookup(static method => method.Title, StringComparer.Ordinal), Counts.Read(FilesOf(folder, "counts"))).ToList()
            : [.. listed.Where(static method => method.IsGeneric).Select(static method => ((Func<MethodName>)(() => method), (Counts?)null))];
        var writer = new ProfileWriter();
        var written = methods.Count(method => writer.TryAdd(method.Name, method.Counts));
        if (written <= methods.Count / 2)
        {
            throw new InvalidOperationException($"The records give only {written} of {methods.Count} methods. Has the runtime changed their format?");
        }

        if (writer.ClassCount == 0 && methods.Exists(static method => method.Counts?.HasCalls == true))
        {
            throw new InvalidOperationException("The records count calls, but give none of their classes. Has the runtime changed their format?");
        }

        writer.Save(path);
        return (written, methods.Count - written);
    }

    /// <summary>In order, so that the same records give the same profile.</summary>
    private static IEnumerable<string> FilesOf(string folder, string kind) => Directory.GetFiles(folder, $"*.{kind}").Order(StringComparer.Ordinal);

    private static IEnumerable<(Func<MethodName> Name, Counts? Counts)> FindBusy(ILookup<string, MethodName> listed, Dictionary<string, Counts> all) =>
        from pair in all
        where pair.Value.Highest >= Busy
        from method in listed[pair.Key].DefaultIfEmpty()
        select ((Func<MethodName>)(() => method ?? MethodName.Find(pair.Key, pair.Value.CodeBytes)), (Counts?)pair.Value);
}
