using System.Globalization;

namespace Bayou.Hosting;

/// <summary>The file with the id of this process, by which scripts signal it.</summary>
internal static class PidFile
{
    public static void Write(string path) => File.WriteAllText(path, Environment.ProcessId.ToString(CultureInfo.InvariantCulture));
}
