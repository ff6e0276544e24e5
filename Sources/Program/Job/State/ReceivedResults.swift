import JSON
import Loop

/// A local log of the results of a job's running batch. They are copied from the cluster as they arrive, so that they
/// survive if the cluster loses the batch.
///
/// Appending to this log is cheap, whereas committing the job's state rewrites all of its rows.
/// Guarded by: the loop's thread, on which the command runs.
package final class ReceivedResults: @unchecked Sendable {
  private let file: LineFile
  private let reader: LineFile.Reader
  /// The file offset of each result, by its task's index in the batch.
  private var offsets: [Int: Int] = [:]

  /// Indexes the file, and drops a partial last line that a crash has left.
  init(_ file: LineFile) throws(JobError) {
    let lines = LineFile.Reader(file)
    var validBytes = 0
    while let line = try lines.nextLine(), let index = Self.index(of: line) {
      offsets[index] = validBytes
      validBytes = validBytes + line.count + 1
    }
    file.truncate(to: validBytes)
    self.file = file
    reader = LineFile.Reader(file)
  }

  /// Returns nil if the file is missing and `creates` is false.
  convenience init?(at path: String, creates: Bool) throws(JobError) {
    let exists = Directory.exists(path)
    guard exists || creates else { return nil }
    try self.init(LineFile(path: path, length: exists ? nil : 0))
  }

  /// One more than the highest index.
  var endIndex: Int { (offsets.keys.max() ?? -1) + 1 }

  func countSuccesses() throws(JobError) -> Int {
    let lines = LineFile.Reader(file)
    var count = 0
    while let line = try lines.nextLine() {
      count += JSONValue(trusted: line)["status"]?.isString("ok") == true ? 1 : 0
    }
    return count
  }

  /// Keeps the first result of each task.
  package func add(_ line: ArraySlice<UInt8>) throws(JobError) {
    guard let index = Self.index(of: line), offsets[index] == nil else { return }
    offsets[index] = file.byteCount
    try file.append(line)
  }

  /// Makes the results so far survive the process.
  package func flush() throws(JobError) { try file.flush() }

  func sync() throws(JobError) { try file.sync() }

  func result(at index: Int) throws(JobError) -> JSONValue? {
    guard let offset = offsets[index] else { return nil }
    return JSONValue(trusted: try reader.line(at: offset))
  }

  private static func index(of line: ArraySlice<UInt8>) -> Int? {
    let index = (try? JSONValue.parse(line, depthLimit: 2 * JSONLimits.depth))?["index"]?.integer(as: Int32.self)
    return index.flatMap { $0 < 0 ? nil : Int($0) }
  }
}
