namespace Ottla.TestSupport.Processes;

/// <summary>An object store on loopback with one bucket, for tests that run on both S3 and Azure.</summary>
internal interface IBucketServer
{
    /// <summary>The credentials for `ottla backup` and `ottla restore`.</summary>
    (string Name, string Value)[] ToolVariables { get; }

    /// <summary>Returns the value of `--to` or `--from`, followed by the option that sets the endpoint.</summary>
    string[] StoreArguments(string prefix);

    Task<List<string>> Keys(string prefix);
}
