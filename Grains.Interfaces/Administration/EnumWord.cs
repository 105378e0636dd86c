using System.Text.Json;
using System.Text.Json.Serialization;

namespace Bayou.Grains.Interfaces.Administration;

/// <summary>Shows a value in a page by its name in snake_case. One that only a newer server knows is shown as its number.</summary>
public sealed class EnumWord<T>() : JsonStringEnumConverter<T>(JsonNamingPolicy.SnakeCaseLower)
    where T : struct, Enum;
