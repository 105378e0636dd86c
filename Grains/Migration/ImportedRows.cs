using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Replicas;
using Google.Protobuf;
using Orleans.Storage;

namespace Bayou.Grains.Migration;

/// <summary>
/// Makes the rows in which grains look for their state. <paramref name="serializer"/> and <paramref name="idOf"/>, which names a grain by its type and
/// key, are those of the server that is to read them.
/// </summary>
internal sealed class ImportedRows(IGrainStorageSerializer serializer, Func<Type, string, GrainId> idOf)
{
    public PutRow Make<T>(string stateName, Type grain, string key, T state) => new()
    {
        Key = MetadataGrainStorage.KeyOf(stateName, idOf(grain, key)),
        Value = ByteString.CopyFrom(serializer.Serialize(state).ToMemory().Span),
    };
}
