namespace Ottla.TestSupport.Coordinators;

/// <summary>
/// The response to a request that may still be pending. Reading it too early fails the test instead of blocking.
/// </summary>
internal sealed class PendingResponse<T>(Task<T> task)
{
    public bool IsCompleted => task.IsCompleted;

    public T Result
    {
        get
        {
            Assert.True(task.IsCompleted, "the request waits");
            return task.GetAwaiter().GetResult();
        }
    }
}
