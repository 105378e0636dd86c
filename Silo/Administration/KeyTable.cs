using System.Text.Json;
using Bayou.Silo.Commands;

namespace Bayou.Silo.Administration;

/// <summary>The text of <c>bayou cluster keys</c>.</summary>
internal static class KeyTable
{
    private static readonly string[] Counts = ["current", "former", "plain"];

    public static string Of(JsonElement usage)
    {
        var streams = usage.GetProperty("streams").EnumerateArray().ToList();
        var sums = Array.ConvertAll(Counts, count => streams.Sum(stream => stream.GetProperty(count).GetInt64()));
        var table = new TextTable("NAME", "THIS KEY", "FORMER KEYS", "PLAIN");
        streams.ForEach(stream => table.Add([stream.GetProperty("name").GetString()!, .. Counts.Select(count => stream.GetProperty(count).ToString())]));
        table.Add(["(all)", .. sums.Select(static sum => $"{sum}")]);
        return $"{table}\n" + usage.GetProperty("state").GetString() switch
        {
            "none" => "This server has no encryption key.\n",
            "waiting" => "Not every server has this key yet, so new messages are stored as before. Keep prev_key, if there is one.\n",
            _ => "The key is in force on all servers, and no configuration needs prev_key.\n"
                + (sums[1] == 0 ? "" : "A former key and the files still open the messages under it and under earlier keys, until they are removed.\n")
                + (sums[1] + sums[2] == 0 ? "" : "No stored message is encrypted again. For that, back its stream up, delete it, and restore it.\n")
                + "Backups keep messages under the key that they had.\n",
        };
    }
}
