using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>The state of a channel as it will be once a leader has committed what is stored here. Kept until an entry is applied. On the worker.</summary>
internal sealed class StateForecast(ChannelReplica channel)
{
    private (ChannelStateMachine Machine, int Commands)? _foreseen;

    /// <summary>Forgets the forecast, because the state has changed.</summary>
    public void Forget() => _foreseen = null;

    public ChannelStateMachine Foresee()
    {
        var commands = channel.Replica.CommandsWithoutLeader();
        if (commands.Count == 0)
        {
            return channel.Machine;
        }

        if (_foreseen is not { } foreseen || foreseen.Commands != commands.Count)
        {
            _foreseen = foreseen = (ChannelStateMachine.Restore(channel.Machine.Save()), commands.Count);
            try
            {
                commands.ForEach(command => _ = channel.BatchIn(command) is { } batch
                    ? foreseen.Machine.Apply(batch)
                    : foreseen.Machine.Apply(ChannelCommand.Parser.ParseFrom(command.Span)));
            }
            catch (Exception exception) when (channel.Replica.Survives(exception))
            {
                // The state will get no further than this entry. If a leader commits it, the replica stops there, and says why.
            }
        }

        return foreseen.Machine;
    }
}
