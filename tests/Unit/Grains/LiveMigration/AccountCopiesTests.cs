using System.Reflection;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.LiveMigration;
using Xunit;

namespace Bayou.Unit.Grains.LiveMigration;

/// <summary>The deletion of a copy whose stream the old server no longer has.</summary>
public sealed class AccountCopiesTests
{
    private static readonly StreamSettings Copy = new StreamSettings { Name = "S", Channel = "*S", Created = 1 }.ForMove();

    [Theory]
    [InlineData(7, true)]
    [InlineData(8, false)]
    public async Task Deletion_SparesAStreamThatHasTakenTheNameMeanwhile(int groupAtDeletion, bool isDeleted)
    {
        var streams = DispatchProxy.Create<IStreamsGrain, Streams>();
        ((Streams)streams).GroupAtDeletion = (ulong)groupAtDeletion;
        Assert.Equal(isDeleted, await AccountCopies.DeleteCopyAsync(streams, Copy));
    }

    /// <summary>Finds the copy in group 7.</summary>
    public class Streams : DispatchProxy
    {
        internal ulong GroupAtDeletion { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => targetMethod!.Name == nameof(IStreamsGrain.FindAsync)
            ? Task.FromResult<StreamSettings?>(Copy with { Group = (bool)args![1]! ? 7UL : 0 })
            : Task.FromResult(new StreamChange((ulong)args![1]! is var group && (group == 0 || group == GroupAtDeletion)
                ? StreamOutcome.Done
                : StreamOutcome.NotFound));
    }
}
