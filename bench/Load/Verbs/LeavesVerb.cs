using System.CommandLine;
using System.Diagnostics;
using System.Net.Sockets;
using Bayou.Load.Nats;

namespace Bayou.Load.Verbs;

/// <summary>Connects many leaf nodes to a hub and keeps them, for its memory. Each hears of the interest of all others.</summary>
public sealed class LeavesVerb
{
    /// <summary>Leaves that log in at once.</summary>
    private const int Window = 50;

    private readonly HoldOptions _options = new(count: 1000);
    private readonly List<IdleLeaf> _leaves = [];
    private readonly byte[] _buffer = new byte[32 * 1024];

    public static Command Create()
    {
        var verb = new LeavesVerb();
        var command = new Command("leaves", "Connect leaf nodes to the port for leaves and keep them; prints the server's memory");
        verb._options.AddTo(command, usesStan: false);
        command.SetAction(verb.Execute);
        return command;
    }

    private int Execute(ParseResult parse)
    {
        var (memory, count, run) = (new MemoryLog(_options.BindProcesses(parse)), parse.GetValue(_options.Count), UniqueName.Token());
        memory.Print("before");
        try
        {
            foreach (var some in Enumerable.Range(0, count).Chunk(Window))
            {
                _leaves.AddRange(some.Select(number => new IdleLeaf(_options.BindServer(parse), $"{run}-{number}")));
                if (!Keep(_options.BindTimeout(parse), () => _leaves.TrueForAll(static leaf => leaf.IsServed)))
                {
                    throw new LoadException("The hub does not answer its leaves.");
                }
            }

            memory.Print($"{count:N0} leaves");
            Keep(_options.BindHold(parse), static () => false);
            memory.Print("after holding them");
            return 0;
        }
        catch (SocketException exception)
        {
            throw new LoadException($"A connection to the hub has failed: {exception.Message}", exception);
        }
        finally
        {
            _leaves.ForEach(static leaf => leaf.Dispose());
        }
    }

    /// <summary>Reads all connections until a condition holds; false if the time is over before.</summary>
    private bool Keep(TimeSpan limit, Func<bool> isDone)
    {
        for (var begun = Stopwatch.GetTimestamp(); !isDone() && Stopwatch.GetElapsedTime(begun) < limit;)
        {
            var hasRead = false;
            foreach (var leaf in _leaves)
            {
                hasRead |= leaf.Read(_buffer);
            }

            if (!hasRead)
            {
                Thread.Sleep(20);
            }
        }

        return isDone();
    }
}
