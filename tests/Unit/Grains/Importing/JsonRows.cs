using Orleans.Storage;

namespace Bayou.Unit.Grains.Importing;

/// <summary>State of grains as JSON, which tests can read.</summary>
internal sealed class JsonRows : IGrainStorageSerializer
{
    public BinaryData Serialize<T>(T? input) => BinaryData.FromObjectAsJson(input);

    public T Deserialize<T>(BinaryData input) => input.ToObjectFromJson<T>()!;
}
