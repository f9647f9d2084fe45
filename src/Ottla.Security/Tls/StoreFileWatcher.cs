using Ottla.Security.KeyStores;
using Ottla.Security.Settings;

namespace Ottla.Security.Tls;

/// <summary>Detects when a listener's key store or trust store file must be loaded again.</summary>
/// <remarks>The caller must hold the lock of its <see cref="ReloadableTls"/>.</remarks>
internal sealed class StoreFileWatcher(SecurityProperties initial)
{
    /// <summary>The contents of the store files at the last attempt to load them.</summary>
    private byte[] _loadedContents = ReadFiles(initial);

    /// <summary>
    /// Changed contents that were seen once, and are loaded if the next check sees them again. Null if there is no
    /// change.
    /// </summary>
    private byte[]? _pendingContents;

    /// <summary>
    /// When to retry a certificate that was refused because it is not valid yet. Its issuer's clock may be ahead of
    /// this node's.
    /// </summary>
    private DateTimeOffset? _retryAt;

    public void MarkLoaded(byte[] files)
    {
        _loadedContents = files;
        _pendingContents = null;
    }

    public void RetryAt(DateTimeOffset time) => _retryAt = time;

    /// <summary>
    /// Returns true once for each change, when two consecutive calls have read the same new contents.
    /// </summary>
    public bool TryTakeStableChange(SecurityProperties properties)
    {
        // When a retry is due, forgetting the loaded contents makes the same files count as changed.
        if (properties.Environment.Time.GetUtcNow() >= _retryAt)
        {
            _loadedContents = [];
            _retryAt = null;
        }

        var files = ReadFiles(properties);
        var isStable = _pendingContents is not null && files.SequenceEqual(_pendingContents);
        var hasChanged = !files.SequenceEqual(_loadedContents);
        _pendingContents = hasChanged ? files : null;
        if (!hasChanged || !isStable)
            return false;
        // The contents are recorded before they are validated, so that an invalid change is reported only once.
        MarkLoaded(files);
        return true;
    }

    /// <summary>The concatenated contents of both store files, which serve only to detect a change.</summary>
    public static byte[] ReadFiles(SecurityProperties properties)
    {
        return [.. Read(KeyStoreLoader.KeyStoreLocation), .. Read(KeyStoreLoader.TrustStoreLocation)];

        byte[] Read(string name)
        {
            try
            {
                return properties.Text(name) is null ? [] : properties.ReadFile(name);
            }
            catch (SecurityConfigException)
            {
                // An unreadable file counts as empty here. Loading the context reports the error.
                return [];
            }
        }
    }
}
