namespace Bayou.Workloads.Ledgers;

/// <summary>The symptoms in <c>KnownFaults.txt</c>: faults of the server that are not mended yet, and fail no world.</summary>
public static class KnownFaults
{
    public static IReadOnlyList<string> Symptoms { get; } = Read();

    public static bool Has(Finding finding) => Symptoms.Contains(finding.Symptom);

    private static List<string> Read()
    {
        using var list = new StreamReader(typeof(KnownFaults).Assembly.GetManifestResourceStream("KnownFaults.txt")!);
        return [.. list.ReadToEnd().Split('\n').Where(static line => line is [not '#', ..]).Select(static line => line.Split(" | ")[0])];
    }
}
