using System.Text.Json;
using Xunit;

namespace Bayou.Conformance;

/// <summary>Comparison of the fields and types of JSON documents, without their values.</summary>
internal static class JsonShape
{
    /// <summary>Fails where a field of the expected document is missing in the actual one or has another type.</summary>
    public static void AssertHasAllOf(JsonElement expected, JsonElement actual, string path)
    {
        // Older versions of nats-server write some empty lists as null.
        var isEmptyList = expected.ValueKind == JsonValueKind.Null && actual.ValueKind == JsonValueKind.Array && actual.GetArrayLength() == 0;
        Assert.True(isEmptyList || Kind(expected) == Kind(actual), $"{path} is {actual.ValueKind}, not {expected.ValueKind}");
        if (expected.ValueKind == JsonValueKind.Object && !path.EndsWith("http_req_stats", StringComparison.Ordinal))
        {
            foreach (var property in expected.EnumerateObject())
            {
                AssertHas(property, [actual], path);
            }
        }
        else if (expected.ValueKind == JsonValueKind.Array)
        {
            // nats-server lists elements in any order, so the field may be in any of them.
            JsonElement[] elements = [.. actual.EnumerateArray()];
            foreach (var element in expected.EnumerateArray().Where(static one => one.ValueKind == JsonValueKind.Object))
            {
                foreach (var property in element.EnumerateObject())
                {
                    AssertHas(property, elements, path + "[]");
                }
            }
        }
    }

    private static void AssertHas(JsonProperty property, JsonElement[] candidates, string path)
    {
        var holder = candidates.FirstOrDefault(one => one.TryGetProperty(property.Name, out _));
        Assert.True(holder.ValueKind == JsonValueKind.Object, $"{path}.{property.Name} is missing");
        AssertHasAllOf(property.Value, holder.GetProperty(property.Name), $"{path}.{property.Name}");
    }

    private static JsonValueKind Kind(JsonElement element) => element.ValueKind == JsonValueKind.False ? JsonValueKind.True : element.ValueKind;
}
