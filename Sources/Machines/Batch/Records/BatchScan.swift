/// Reads a batch's task log and result log into a `BatchRecovery`, chunk by chunk. A standby coordinator feeds the scan
/// while the logs grow, so that a failover only has to read the last records.
///
/// The two logs may be read interleaved, as long as each result is read after its task. See `isExact`.
package struct BatchScan: Sendable {
  /// The progress of reading one log.
  package struct Log: Sendable {
    package fileprivate(set) var scanner = RecordScanner()
    /// The number of bytes read so far.
    package fileprivate(set) var bytes = 0
  }

  package private(set) var recovery: BatchRecovery
  package private(set) var tasks = Log()
  package private(set) var results = Log()

  /// - Parameter noteLimit: the maximum number of failed attempts to keep.
  package init(noteLimit: Int) { recovery = BatchRecovery(noteLimit: noteLimit) }

  /// Whether the scan is certain to give the same result as reading the whole task log before the result log. If false,
  /// a result may have been skipped because its task had not been read yet, so scan again in that order.
  package var isExact: Bool {
    !recovery.hasSkippedRecords && tasks.scanner.corruptBytes == 0 && results.scanner.corruptBytes == 0
  }

  package mutating func feedTasks(_ chunk: [UInt8]) {
    tasks.bytes += chunk.count
    _ = tasks.scanner.feed(chunk) {
      recovery.applyTaskRecord($1, at: $0)
      return true
    }
  }

  package mutating func feedResults(_ chunk: [UInt8]) {
    results.bytes += chunk.count
    _ = results.scanner.feed(chunk) {
      recovery.applyResultRecord($1, at: $0)
      return true
    }
  }

  /// - Returns: the offset at which to truncate the task log. Tasks that were never acknowledged must be removed, or
  ///   they would be committed together with the next submission.
  package mutating func endTasks() -> Int {
    let end = tasks.scanner.finish {
      recovery.applyTaskRecord($1, at: $0)
      return true
    }
    recovery.endTasks(tasks.scanner)
    return min(end, recovery.committedEnd)
  }

  /// - Returns: the offset at which to truncate the result log, to remove a partly written last record.
  package mutating func endResults() -> Int {
    let end = results.scanner.finish {
      recovery.applyResultRecord($1, at: $0)
      return true
    }
    recovery.endResults(results.scanner)
    return end
  }
}

extension BatchRecovery {
  /// Recovers a batch from logs that are in memory.
  package init(tasks: [UInt8], results: [UInt8], noteLimit: Int) {
    var scan = BatchScan(noteLimit: noteLimit)
    scan.feedTasks(tasks)
    _ = scan.endTasks()
    scan.feedResults(results)
    _ = scan.endResults()
    self = scan.recovery
  }
}
