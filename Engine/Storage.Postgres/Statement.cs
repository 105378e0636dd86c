using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>A statement with its parameters, which can be sent again over another connection.</summary>
internal sealed record Statement(string Text, params object[] Parameters)
{
    /// <summary>Approximate size in memory, in bytes.</summary>
    public long Footprint => 200 + Parameters.Sum(static value => value is ReadOnlyMemory<byte> bytes ? bytes.Length : 0L);

    public NpgsqlBatchCommand ToCommand()
    {
        var command = new NpgsqlBatchCommand(Text);
        foreach (var value in Parameters)
        {
            command.Parameters.Add(new() { Value = value });
        }

        return command;
    }
}
