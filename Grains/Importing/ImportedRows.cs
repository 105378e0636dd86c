using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Replicas;
using Google.Protobuf;
using Orleans.Storage;

namespace Bayou.Grains.Importing;

/// <summary>
/// Builds the metadata rows from which grains load their state. <paramref name="serializer"/> and <paramref name="idOf"/>, which names a grain by its type and
/// key, must be those of the server that will read the rows.
/// </summary>
internal sealed class ImportedRows(IGrainStorageSerializer serializer, Func<Type, string, GrainId> idOf)
{
    public PutRow Make<T>(string stateName, Type grain, string key, T state) => new()
    {
        Key = MetadataGrainStorage.KeyOf(stateName, idOf(grain, key)),
        Value = ByteString.CopyFrom(serializer.Serialize(state).ToMemory().Span),
    };
}
