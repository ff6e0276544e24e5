/// The size that the journal should not exceed: the size in `--keep`, or the disk's *usable size* if that is less.
struct StorageLimit: Equatable {
  let bytes: Int
  /// Whether the usable size applies. Retention then deletes no unread batch, because another program may have filled
  /// the disk for a moment.
  let isDisk: Bool

  init(keepBytes: Int) {
    bytes = keepBytes
    isDisk = false
  }

  /// The usable size is 7/8 of the size that the journal could reach. The rest allows for results that are larger than
  /// expected, and for deletions that are still in progress.
  ///
  /// - Parameter journalBytes: the size of the journal on the disk.
  init(keepBytes: Int, journalBytes: Int, freeBytes: Int) {
    let reachable = journalBytes + min(freeBytes, Retention.forever.bytes) - JournalLimits.minFreeDiskBytes
    let usable = max(1, reachable - reachable / 8)
    bytes = min(keepBytes, usable)
    isDisk = usable < keepBytes
  }

  /// The limit's name in error messages, and how to raise it.
  var name: String { isDisk ? "the usable disk space" : "--keep" }
  var remedy: String { isDisk ? "free space on the coordinator's disk" : "raise --keep" }
}
