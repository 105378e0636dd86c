namespace Bayou.TestKit;

/// <summary>Signals by their numbers on Linux.</summary>
public enum ProcessSignal
{
    None = 0,
    HangUp = 1,
    Interrupt = 2,
    Kill = 9,
    Reopen = 10,
    LameDuck = 12,
    Terminate = 15,
    Continue = 18,
    Stop = 19,
}
