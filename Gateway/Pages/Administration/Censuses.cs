using System.Text.Json.Nodes;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Reads the census for answers that can do without it.</summary>
internal static class Censuses
{
    /// <summary>Null if this server's own count is late. Pages and deletions are needed most when streams do not answer.</summary>
    public static async Task<Census?> TryCountAsync(this IChannelAdministration channels, TimeProvider time)
    {
        try
        {
            return await channels.CountAsync().WaitAsync(1.5 * CallTimes.Of(time).StepTimeout, time);
        }
        catch (Exception exception) when (exception is TimeoutException || AdministrationResponder.IsOutOfReach(exception))
        {
            return null;
        }
    }

    /// <summary>A stream's configuration; null for a channel.</summary>
    public static JsonNode? ReadConfig(this CountedChannel stream) => stream.Config.IsEmpty ? null : JsonNode.Parse(stream.Config.Span);
}
