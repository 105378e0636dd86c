using Bayou.Fuzz;

return FuzzCommand.Handles(args)
    ? await FuzzCommand.InvokeAsync(args)
    : await Xunit.Runner.InProc.SystemConsole.ConsoleRunner.Run(args);
