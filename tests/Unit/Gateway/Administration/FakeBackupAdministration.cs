using System.Text;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>A backup whose content is the list of its channels, as JSON for the tests' port.</summary>
internal sealed class FakeBackupAdministration : IBackupAdministration
{
    /// <summary>Exception to throw instead.</summary>
    public Exception? Failure { get; init; }

    /// <summary>Text to wait for, and to write instead.</summary>
    public Task<string>? Content { get; init; }

    public async Task WriteAsync(string pattern, bool mayLackStreams, Stream target, CancellationToken cancellation)
    {
        if (Failure is not null)
        {
            throw Failure;
        }

        await target.WriteAsync(Encoding.UTF8.GetBytes(Content is not null ? await Content : $"\"{pattern}\""), cancellation);
    }

    public Task<AdminResult> NoteSavedAsync(DateTimeOffset takenAt) => throw new NotSupportedException("No test reports a backup here.");
}
