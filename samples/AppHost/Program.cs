var builder = DistributedApplication.CreateBuilder(args);
var kafka = builder.AddOttla("kafka");
builder.AddDotnetProject("billing", "../Billing/Billing.csproj").WithReference(kafka).WaitFor(kafka);
builder.Build().Run();
