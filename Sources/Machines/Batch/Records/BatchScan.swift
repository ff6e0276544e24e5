/// Reads a batch's two logs into a `BatchRecovery`, piece by piece. A standby feeds it while the logs grow, so that a
/// takeover has only their last records left to read.
///
/// Results may be read before the end of the tasks, but only after the tasks that they are about: see `isExact`.
package struct BatchScan: Sendable {
  /// One log as it was read.
  package struct Log: Sendable {
    package fileprivate(set) var scanner = RecordScanner()
    /// How much of it was read.
    package fileprivate(set) var bytes = 0
  }

  package private(set) var recovery: BatchRecovery
  package private(set) var tasks = Log()
  package private(set) var results = Log()

  /// - Parameter noteLimit: of failed attempts that are remembered.
  package init(noteLimit: Int) { recovery = BatchRecovery(noteLimit: noteLimit) }

  /// Whether the order in which the two logs were read has made no difference. If not, read them again in turn.
  package var isExact: Bool {
    !recovery.hasSkippedRecords && tasks.scanner.damagedBytes == 0 && results.scanner.damagedBytes == 0
  }

  package mutating func takeTasks(_ piece: [UInt8]) {
    tasks.bytes += piece.count
    _ = tasks.scanner.take(piece) {
      recovery.takeTask($1, at: $0)
      return true
    }
  }

  package mutating func takeResults(_ piece: [UInt8]) {
    results.bytes += piece.count
    _ = results.scanner.take(piece) {
      recovery.takeResult($1, at: $0)
      return true
    }
  }

  /// - Returns: where to cut the log. Tasks that were never acknowledged must not precede the next submission's.
  package mutating func endTasks() -> Int {
    let end = tasks.scanner.finish {
      recovery.takeTask($1, at: $0)
      return true
    }
    recovery.endTasks(tasks.scanner)
    return min(end, recovery.promisedEnd)
  }

  /// - Returns: where to cut the log, which is before its torn tail.
  package mutating func endResults() -> Int {
    let end = results.scanner.finish {
      recovery.takeResult($1, at: $0)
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
    scan.takeTasks(tasks)
    _ = scan.endTasks()
    scan.takeResults(results)
    _ = scan.endResults()
    self = scan.recovery
  }
}
