#:sdk Aspire.AppHost.Sdk@17.0.3
#:package Bayou.Aspire@0.5.0
#:property NoWarn=$(NoWarn);ASPIRECSHARPAPPS001;ASPIRE010

// An Aspire application with a Bayou server and a program that uses it.
var builder = DistributedApplication.CreateBuilder(args);
var messaging = builder.AddBayou("messaging");
builder.AddCSharpApp("worker", "worker.cs").WithReference(messaging).WaitFor(messaging);
builder.Build().Run();
