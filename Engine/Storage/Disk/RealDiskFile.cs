using Microsoft.Win32.SafeHandles;

namespace Bayou.Storage.Disk;

/// <param name="handle">The open file.</param>
/// <param name="path">The file's path, for error messages.</param>
/// <param name="written">Tracks unsynced files, where the file system cannot be synced as a whole.</param>
/// <param name="owner">Checked after each sync that this server still owns the directory, where locks cannot guarantee that.</param>
/// <param name="writeBack">Learns what the system's cache has of this file.</param>
internal sealed class RealDiskFile(SafeFileHandle handle, string path, WrittenFiles? written = null, OwnerFile? owner = null, WriteBack? writeBack = null)
    : IDiskFile
{
    private static readonly Memory<byte> Zeros = BlockMemory.Allocate(1 << 20);

    public SafeFileHandle Handle => handle;

    public long Length => RandomAccess.GetLength(handle);

    public int Read(Span<byte> buffer, long offset)
    {
        try
        {
            var total = 0;
            while (total < buffer.Length)
            {
                var read = RandomAccess.Read(handle, buffer[total..], offset + total);
                if (read == 0)
                {
                    break;
                }

                total += read;
            }

            return total;
        }
        catch (Exception e) when (RealDisk.IsFailure(e))
        {
            throw RealDisk.Failure("read", path, e);
        }
    }

    public void Write(ReadOnlySpan<byte> bytes, long offset)
    {
        try
        {
            RandomAccess.Write(handle, bytes, offset);
            writeBack?.NoteWrite(path, offset, bytes.Length);
            written?.Add(this);
        }
        catch (Exception e) when (RealDisk.IsFailure(e))
        {
            throw RealDisk.Failure("write", path, e);
        }
    }

    public void Sync()
    {
        if (written is null)
        {
            writeBack?.NoteSync(path);
            SyncData();
            owner?.Confirm();
        }
        else
        {
            written.Sync(this);
        }
    }

    public void BeginWriteBack(long offset, long length)
    {
        if (writeBack is not null)
        {
            NativeDisk.BeginWrite(handle, offset, length);
        }
    }

    public void SetLength(long length)
    {
        try
        {
            RandomAccess.SetLength(handle, length);
            written?.Add(this);
        }
        catch (Exception e) when (RealDisk.IsFailure(e))
        {
            throw RealDisk.Failure("resize", path, e);
        }
    }

    public void Extend(long length)
    {
        // Set the length first: a kill in the middle must not leave the file with a length between the old and the requested one.
        var before = Length;
        SetLength(Math.Max(before, length));
        try
        {
            // Start at a block boundary: a file truncated from outside may end within a block, whose rest is zero, and direct access takes only whole blocks.
            for (var offset = BlockMemory.RoundUp(before); offset < length; offset += Zeros.Length)
            {
                Write(Zeros.Span[..(int)Math.Min(Zeros.Length, length - offset)], offset);
            }
        }
        catch (DiskFullException)
        {
            // Restore the length, so that a retry fills the whole range.
            SetLength(before);
            throw;
        }
    }

    public void Dispose()
    {
        if (written is null)
        {
            Release();
        }
        else
        {
            written.Close(this);
        }
    }

    /// <summary>Closes the file permanently.</summary>
    internal void Release() => handle.Dispose();

    /// <summary>Syncs the file without updating the list of written files.</summary>
    internal void SyncData() => SystemCalls.Current.SyncData(handle, path);
}
