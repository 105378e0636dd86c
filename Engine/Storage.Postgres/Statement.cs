using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>A statement with its parameters.</summary>
internal sealed record Statement(string Text, params object[] Parameters)
{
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
