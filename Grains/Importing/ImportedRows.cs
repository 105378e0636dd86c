using Bayou.Grains.GrainState;
using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Replicas;
using Google.Protobuf;

namespace Bayou.Grains.Importing;

/// <summary>
/// Builds the metadata rows from which grains load their state. <paramref name="idOf"/> names a grain by its type and key, as the server
/// that will read the rows does.
/// </summary>
internal sealed class ImportedRows(Func<Type, string, GrainId> idOf)
{
    public PutRow Make<T>(string stateName, Type grain, string key, T state) => new()
    {
        Key = MetadataGrainStorage.KeyOf(stateName, idOf(grain, key)),
        Value = ByteString.CopyFrom(new GrainStateSerializer().Serialize(state).ToMemory().Span),
    };
}
