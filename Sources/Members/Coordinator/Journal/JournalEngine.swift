import Batch
import Clockwork
import Net

/// Keeps logs of batches and pools: what must outlive the coordinator. A log is bytes that are appended, made durable,
/// read from a place on, and dropped with their batch or pool; nothing above knows how that is done.
///
/// Guarded by: the loop's thread. Completions are called on it, perhaps before the call returns.
protocol JournalEngine: AnyObject {
  /// Whether what was made durable is there after the process's end.
  var isDurable: Bool { get }
  /// What all logs hold.
  var byteCount: Int { get }
  /// Nil while everything that is appended can be kept; else why not: what was appended waits in memory, and is written
  /// as soon as there is room.
  var trouble: JournalTrouble? { get }
  /// How long the disk took for each group of writes, until they were durable.
  var commitTimes: DurationHistogram { get }
  /// Called when `trouble` has come, changed or gone.
  var onTrouble: () -> Void { get set }
  /// Shared by all of its logs.
  var fetches: FetchQueue { get }

  /// Begins a log that is not there yet.
  func create(_ log: LogID)
  /// Goes on with a log that an earlier process left, behind so many bytes.
  func adopt(_ log: LogID, bytes: Int)
  /// Appends whole records.
  ///
  /// - Returns: where they begin.
  @discardableResult func append(_ records: [UInt8], to log: LogID) -> Int
  /// Where the next record will begin.
  func end(of log: LogID) -> Int
  /// Bytes that were appended and are not yet durable.
  func pendingBytes(of log: LogID) -> Int
  /// The same of all logs.
  var pendingBytes: Int { get }
  /// Calls `then` once all that was appended to the log before survives the loss of the process. In trouble that takes
  /// until it is over.
  func makeDurable(_ log: LogID, _ then: @escaping () -> Void)
  /// Reads ranges of a log in one job. The reads of one log end in the order of the calls.
  ///
  /// - Parameter look: makes of the bytes what `then` gets; called beside the loop where they are many, so that others
  ///   do not wait while records are cut and checked.
  func read<Found: Sendable>(
    _ log: LogID, _ ranges: [Range<Int>], look: @escaping @Sendable (LogRanges) -> Found,
    then: @escaping (Found) -> Void)
  /// Takes back what was appended from an offset on. Calls `then` once no later process can find it.
  func cut(_ log: LogID, at offset: Int, _ then: @escaping () -> Void)
  /// Takes nothing any more; calls `then` when what is under way has ended.
  func close(_ then: @escaping () -> Void)
  /// Forgets the logs of a batch or a pool and frees what they hold. Calls `then` once no later process can find them.
  ///
  /// - Parameter leavesEnd: of an ended batch a later process finds who it was, and that it is gone.
  func drop(_ batch: UUIDv7, leavesEnd: Bool, _ then: @escaping () -> Void)
  /// Whether a `drop` that has completed left the logs after all, which it has reported.
  func hasFailedToDrop(_ batch: UUIDv7) -> Bool
  /// Holds nothing in memory of an ended batch's logs any more, until they are adopted again.
  ///
  /// - Returns: how long they are; nil where something of them is in use, or was never on a disk.
  func release(_ batch: UUIDv7) -> [LogID.Kind: Int]?
  /// Reads how a batch ended whose logs were released; gives nil where that cannot be read now.
  func readEnded(_ batch: UUIDv7, _ then: @escaping (KeptBatch?) -> Void)
  /// Remembers for how long coordinators have worked with the journal, in milliseconds.
  func keep(workedTime: Int64)
}

/// Gives the bytes of a read's range, by its offset among the ranges. They are fewer only where the log ended when the
/// read was requested. Nil if the log cannot be read now, which the engine reports; its records may be intact.
typealias LogRanges = (Int) -> [UInt8]?

extension JournalEngine {
  func read<Found: Sendable>(
    _ log: LogID, from offset: Int, count: Int, look: @escaping @Sendable ([UInt8]?) -> Found,
    then: @escaping (Found) -> Void
  ) {
    read(log, [offset..<offset + count], look: { look($0(0)) }, then: then)
  }

  func read(_ log: LogID, from offset: Int, count: Int, _ then: @escaping ([UInt8]?) -> Void) {
    read(log, from: offset, count: count, look: { $0 }, then: then)
  }
}

extension JournalEngine {
  var commitTimes: DurationHistogram { DurationHistogram() }
  func hasFailedToDrop(_ batch: UUIDv7) -> Bool { false }
  func drop(_ batch: UUIDv7, _ then: @escaping () -> Void) { drop(batch, leavesEnd: false, then) }
}

/// A log could not be read: its records may all be there. What was asked for is to be asked for again, later.
struct UnreadableLog: Error {}

/// Why nothing more can be kept for now.
enum JournalTrouble: Equatable, Sendable {
  /// The disk or its quota is full.
  case full
  /// The disk does not do what it is told.
  case failing(String)

  /// In problems and metrics.
  var code: String { self == .full ? "no_space" : "journal_failing" }

  var text: String {
    switch self {
    case .full: "the disk that holds --data is full: free some space, or drop finished batches"
    case .failing(let cause): "the journal cannot be written: \(cause)"
    }
  }
}
