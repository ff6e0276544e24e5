import Loop
import Synchronization

/// Renews the stamp of a journal that is in use once another process has read it. A copy that is written back over the
/// existing files then puts old content into a newer file, and is recognized.
final class StampKeeper: Sendable {
  let stamp: JournalStamp

  /// Nil if the kernel has refused it. The stamp may then have been read at any time.
  private let watch: ReadWatch?
  /// Its lock makes the commits of both lanes wait for a renewal.
  private let needsRenewal = Mutex(false)

  init(_ stamp: JournalStamp, log: Log) {
    self.stamp = stamp
    do throws(FileError) {
      try Directory.create(stamp.liveDirectory)
      watch = try ReadWatch(JournalStamp.name, in: stamp.liveDirectory)
    } catch {
      watch = nil
      log.warning(
        "stamp_unwatched",
        [
          "cause": error.text, "effect": "each commit also replaces a file, which is slower",
          "way_out": "check the free space and the limits in `sysctl fs.inotify`, and restart",
        ])
    }
  }

  /// Call this before each commit and deletion, which a copy would lack. Call it periodically too, for a slow copy that
  /// reaches the stamp only after the last of them. Blocks.
  func renewIfRead() {
    needsRenewal.withLock { needsRenewal in
      if watch?.poll() ?? true { needsRenewal = true }
      if needsRenewal { needsRenewal = !stamp.renewLive() }
    }
  }
}
