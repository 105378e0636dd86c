namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>The figures of the process that monitoring shows. They differ from run to run, so a simulation has its own.</summary>
internal interface IProcessUsage
{
    long MemoryBytes { get; }

    /// <summary>The processor use since the last measurement, in per cent of one core.</summary>
    double MeasureCpu();
}
