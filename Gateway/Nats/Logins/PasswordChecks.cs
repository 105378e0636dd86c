using System.Collections.Concurrent;

namespace Bayou.Gateway.Logins;

/// <summary>
/// Compares passwords with bcrypt hashes, a few at a time and off the threads that read from connections. A comparison takes tenths of a second, and many
/// clients that reconnect together must not occupy every processor. Each connection waits for one comparison at most.
/// </summary>
internal sealed class PasswordChecks : IDisposable
{
    private readonly SemaphoreSlim _turns = new(MaxParallel, MaxParallel);
    private readonly ConcurrentDictionary<LoginAttempt, Lazy<Task<bool>>> _shared = new();

    /// <summary>
    /// Parallel comparisons: at most two, and at most half of the processors, which leaves the rest for clients that have logged in.
    /// </summary>
    private static int MaxParallel => Math.Clamp(Environment.ProcessorCount / 2, 1, 2);

    /// <summary>
    /// Waits for a turn, then checks the credentials. <paramref name="isPointless"/> is asked first, so a client that has left costs nothing.
    /// </summary>
    public Task<bool> VerifyAsync(LoginAttempt attempt, Func<bool> isPointless) => TakeTurnAsync(() => !isPointless() && attempt.IsTrue());

    /// <summary>Waits for a turn, then runs other processor-heavy work for a login.</summary>
    public async Task<T> TakeTurnAsync<T>(Func<T> work)
    {
        await _turns.WaitAsync();
        try
        {
            return await Task.Run(work);
        }
        finally
        {
            _turns.Release();
        }
    }

    /// <summary>Checks the credentials once for all connections that present the same ones at the same time.</summary>
    public async Task<bool> VerifySharedAsync(LoginAttempt attempt)
    {
        var question = attempt.Question;
        var answer = _shared.GetOrAdd(question, static (asked, self) => new(() => self.VerifyAsync(asked, static () => false)), this);
        try
        {
            return await answer.Value;
        }
        finally
        {
            _shared.TryRemove(KeyValuePair.Create(question, answer));
        }
    }

    public void Dispose() => _turns.Dispose();
}
