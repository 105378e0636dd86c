using System.Buffers;
using Bayou.Records;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Cloning;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.WireProtocol;

namespace Bayou.Grains.Interfaces.Messages;

/// <summary>
/// One flat buffer that crosses a grain boundary by reference inside a silo, and as plain bytes between processes. The sender hands the memory over: it neither
/// writes to it nor reuses it, unless the call's contract says when it may.
/// </summary>
[Immutable]
public sealed class BatchBytes(Memory<byte> bytes)
{
    public Memory<byte> Bytes { get; } = bytes;
}

/// <summary>Writes a <see cref="BatchBytes"/> as a length and its bytes; inside a silo it is passed on as it is.</summary>
[RegisterSerializer, RegisterCopier]
public sealed class BatchBytesCodec : IFieldCodec<BatchBytes>, IDeepCopier<BatchBytes>
{
    public void WriteField<TBufferWriter>(ref Writer<TBufferWriter> writer, uint fieldIdDelta, Type? expectedType, BatchBytes? value)
        where TBufferWriter : IBufferWriter<byte>
    {
        if (ReferenceCodec.TryWriteReferenceField(ref writer, fieldIdDelta, expectedType!, value!) || value is null)
        {
            return;
        }

        writer.WriteFieldHeader(fieldIdDelta, expectedType, typeof(BatchBytes), WireType.LengthPrefixed);
        writer.WriteVarUInt32((uint)value.Bytes.Length);
        writer.Write(value.Bytes.Span);
    }

    public BatchBytes ReadValue<TInput>(ref Reader<TInput> reader, Field field)
    {
        if (field.WireType == WireType.Reference)
        {
            return ReferenceCodec.ReadReference<BatchBytes, TInput>(ref reader, field)!;
        }

        field.EnsureWireType(WireType.LengthPrefixed);
        var bytes = RecordBatchBuilder.AllocateArray(checked((int)reader.ReadVarUInt32()));
        reader.ReadBytes(bytes.AsSpan());
        var value = new BatchBytes(bytes);
        ReferenceCodec.RecordObject(reader.Session, value);
        return value;
    }

    public BatchBytes? DeepCopy(BatchBytes? input, CopyContext context) => input;
}
