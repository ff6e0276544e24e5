import Batch
import Clockwork
import Net

/// The storage layer of the journal. It holds the logs of batches and pools (named collections of task inputs). A log
/// is a sequence of bytes that can be appended to, made durable, read from any offset, and deleted with its batch or
/// pool. Higher layers do not know how the logs are stored.
///
/// Guarded by: the loop's thread. Completions are called on that thread, possibly before the call returns.
protocol JournalEngine: AnyObject {
  /// Whether the logs survive the end of the process.
  var isDurable: Bool { get }
  /// The total size of all logs.
  var byteCount: Int { get }
  /// Why writes currently fail; nil if they succeed. During a failure, appended bytes wait in memory and are written as
  /// soon as possible.
  var failure: JournalFailure? { get }
  /// How long each group of writes took to become durable.
  var commitTimes: DurationHistogram { get }
  /// Called whenever `failure` changes.
  var onFailureChanged: () -> Void { get set }
  /// Limits concurrent record reads across all logs.
  var fetches: FetchQueue { get }

  /// Creates a new, empty log.
  func create(_ log: LogID)
  /// Registers a log that an earlier process left, and that is `bytes` long.
  func adopt(_ log: LogID, bytes: Int)
  /// Appends complete records.
  ///
  /// - Returns: the offset of the first record.
  @discardableResult func append(_ records: [UInt8], to log: LogID) -> Int
  /// The offset at which the next record will begin.
  func end(of log: LogID) -> Int
  /// Bytes that were appended and are not yet durable.
  func pendingBytes(of log: LogID) -> Int
  /// The bytes that are not yet durable, across all logs.
  var pendingBytes: Int { get }
  /// Calls `then` once everything that was appended to the log so far would survive a crash. During a failure, the
  /// callback waits until writes succeed again.
  func makeDurable(_ log: LogID, _ then: @escaping () -> Void)
  /// Like `makeDurable`, but of the calls for one log that become durable together, only the last calls its `then`. The
  /// caller can then act on all of them at once.
  func makeDurableCumulatively(_ log: LogID, _ then: @escaping () -> Void)
  /// Reads several ranges of a log in one operation. The reads of one log complete in the order of the calls.
  ///
  /// - Parameter transform: transforms the bytes into the value for `then`. For a large read it runs off the event
  ///   loop, so that parsing and verifying records does not block the loop.
  func read<Found: Sendable>(
    _ log: LogID, _ ranges: [Range<Int>], transform: @escaping @Sendable (LogRanges) -> Found,
    then: @escaping (Found) -> Void)
  /// Truncates the log at `offset`. Calls `then` once no later process can recover the removed bytes.
  func truncate(_ log: LogID, at offset: Int, _ then: @escaping () -> Void)
  /// Shuts the engine down. Calls `then` once the operations in progress have finished.
  func close(_ then: @escaping () -> Void)
  /// Deletes the logs of a batch or a pool. Calls `then` once no later process can recover them.
  ///
  /// - Parameter leavesTombstone: whether to leave a tombstone, which identifies an ended batch and marks it as
  ///   deleted.
  func drop(_ batch: UUIDv7, leavesTombstone: Bool, _ then: @escaping () -> Void)
  /// Whether a completed `drop` failed to delete the logs. The engine has already logged that failure.
  func hasFailedToDrop(_ batch: UUIDv7) -> Bool
  /// Evicts an ended batch's logs from memory until `adopt` is called for them again.
  ///
  /// - Returns: the length of each log; nil if a log is in use or is not entirely on disk.
  func release(_ batch: UUIDv7) -> [LogID.Kind: Int]?
  /// Frees the recent durable bytes that stay in memory for readers, of a log that has none.
  func dropCache(of log: LogID)
  /// Reads the manifest and outcome of a batch whose logs were released. `then` receives nil if the read fails.
  func readEnded(_ batch: UUIDv7, _ then: @escaping (StoredEndedBatch?) -> Void)
  /// Makes a later process take data that lacks this new batch for a copy. Call this before the batch is committed.
  func markAsIndispensable(_ batch: UUIDv7)
  /// Saves the total time in milliseconds that coordinators have been running on this journal.
  func save(uptime: Int64)
  /// Lets the log use the disk's reserve, until `revokeReserve` has been called as often or the log is deleted.
  func grantReserve(to log: LogID)
  func revokeReserve(from log: LogID)
  /// Measures the free space of the disk that holds the logs. `then` receives nil if that is unknown.
  func measureFreeBytes(_ then: @escaping (Int?) -> Void)
}

/// Returns the bytes of the range at the given index in a read's list of ranges. The bytes are fewer than requested
/// only if the range extended past the log's end at the time of the request. Returns nil if the log is temporarily
/// unreadable, which the engine logs. The records may still be intact in that case.
typealias LogRanges = (Int) -> [UInt8]?

extension JournalEngine {
  func read<Found: Sendable>(
    _ log: LogID, from offset: Int, count: Int, transform: @escaping @Sendable ([UInt8]?) -> Found,
    then: @escaping (Found) -> Void
  ) {
    read(log, [offset..<offset + count], transform: { transform($0(0)) }, then: then)
  }

  func read(_ log: LogID, from offset: Int, count: Int, _ then: @escaping ([UInt8]?) -> Void) {
    read(log, from: offset, count: count, transform: { $0 }, then: then)
  }
}

extension JournalEngine {
  var commitTimes: DurationHistogram { DurationHistogram() }
  func hasFailedToDrop(_ batch: UUIDv7) -> Bool { false }
  func dropCache(of log: LogID) {}
  func markAsIndispensable(_ batch: UUIDv7) {}
  func grantReserve(to log: LogID) {}
  func revokeReserve(from log: LogID) {}
  func measureFreeBytes(_ then: @escaping (Int?) -> Void) { then(nil) }
  func drop(_ batch: UUIDv7, _ then: @escaping () -> Void) { drop(batch, leavesTombstone: false, then) }
}

/// A log could not be read, although its records may be intact. The caller should retry later.
struct UnreadableLog: Error {}

/// Why the journal currently cannot be written.
enum JournalFailure: Equatable, Sendable {
  /// The disk or its quota is full.
  case full
  /// Writes fail for another reason, which the string describes.
  case failing(String)

  /// The error code in API responses and metrics.
  var code: String { self == .full ? "no_space" : "journal_failing" }

  var text: String {
    switch self {
    case .full: "the disk that holds --data is full: free some space, or drop finished batches"
    case .failing(let cause): "the journal cannot be written: \(cause)"
    }
  }
}
