#:sdk Aspire.AppHost.Sdk@17.0.3
#:package Aspire.Hosting.Dotnet@17.0.0
#:package Bayou.Aspire@0.5.0
#:property NoWarn=$(NoWarn);ASPIRE010

// An Aspire application with a Bayou server and a program that uses it.
var builder = DistributedApplication.CreateBuilder(args);
var messaging = builder.AddBayou("messaging");
builder.AddDotnetProject("worker", "worker.cs").WithReference(messaging).WaitFor(messaging);
builder.Build().Run();
