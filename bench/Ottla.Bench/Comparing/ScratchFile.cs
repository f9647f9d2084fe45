namespace Ottla.Bench.Comparing;

internal static class ScratchFile
{
    /// <summary>The file has no name, so it disappears even if the process is killed.</summary>
    public static FileStream Create()
    {
        var file = File.Create(Path.GetTempFileName(), bufferSize: 0);
        File.Delete(file.Name);
        return file;
    }
}
