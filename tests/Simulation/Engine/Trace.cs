using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Bayou.Simulation.Engine;

/// <summary>
/// Events of a run, as lines of text and as one hash over all of them. The hash is computed whether or not the lines are written, which shows that a run with
/// written lines is the same run.
/// </summary>
public sealed class Trace(TextWriter? output = null)
{
    /// <summary>Hash that is equal for equal runs, in any process.</summary>
    public ulong Hash { get; private set; } = 0xCBF29CE484222325;

    internal bool IsWritten => output is not null;

    internal EventLoop? Loop { private get; set; }

    /// <summary>Time of the run.</summary>
    internal TimeSpan Now => Loop?.Now ?? TimeSpan.Zero;

    /// <summary>Adds a line about <paramref name="who"/>.</summary>
    public void Write(string who, [InterpolatedStringHandlerArgument("")] ref TraceLine line)
    {
        ArgumentNullException.ThrowIfNull(who);
        var now = Now;
        Mix((ulong)now.Ticks);
        Mix(who);
        output?.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{now.TotalMilliseconds,12:F3} {who,-10} {line.Text}"));
    }

    /// <summary>Adds the time and a value to the hash, for events that are too many to have lines.</summary>
    public void Note(ulong value)
    {
        Mix((ulong)Now.Ticks);
        Mix(value);
    }

    internal void Mix(ulong value) => Hash = ulong.RotateLeft((Hash ^ value) * 0x9E3779B97F4A7C15, 29);

    internal void Mix(ReadOnlySpan<char> text)
    {
        var words = MemoryMarshal.Cast<char, ulong>(text);
        foreach (var word in words)
        {
            Mix(word);
        }

        foreach (var sign in text[(words.Length * 4)..])
        {
            Mix(sign);
        }
    }
}
