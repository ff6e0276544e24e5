import JSON

/// Writes a job's output file in input order: the results of a round, merged into those of the rounds before it.
///
/// Guarded by: the loop's thread, on which the command runs.
final class JobOutput: @unchecked Sendable {
  private let output: OutputFile
  private let writer: ResultWriter
  private let retried: [Int]
  private let earlier: LineFile.Reader?
  private let earlierCount: Int
  /// Gets every line too, for a later `--retry-failed`.
  private let copy: LineFile?
  /// Of the job's task whose earlier result is read next.
  private var nextIndex = 0
  private var hasBegun = false
  private var failure: Failure?
  /// Results that are not ok.
  private(set) var failed = 0

  var count: Int { writer.count }

  init(_ choice: OutputChoice, _ output: OutputFile, merging earlier: EarlierResults?, copy: LineFile?) {
    (self.output, writer, self.copy) = (output, ResultWriter(choice, output), copy)
    (retried, self.earlier) = (earlier?.retried ?? [], earlier.map { LineFile.Reader($0.lines) })
    earlierCount = earlier?.count ?? 0
  }

  static func rewrite(_ choice: OutputChoice, _ output: OutputFile, from results: LineFile) throws(Failure) {
    let (writer, reader) = (ResultWriter(choice, output), LineFile.Reader(results))
    output.begin()
    while let line = try reader.nextLine() { writer.add(line) }
    writer.end()
    try output.sync()
  }

  /// Whatever results the batch has so far. Both files are durable when this returns.
  func write(batch: String, _ client: ClusterClient) async throws(Failure) {
    let reader = ResultReader(client, batch, after: 0, isInOrder: true) { [self] line in
      guard failure == nil else { return }
      begin()
      do throws(Failure) { try merge(line) } catch { failure = error }
    }
    try await reader.read(follow: false)
    if let failure { throw failure }
    begin()
    while let line = try earlier?.nextLine() { try add(line) }
    writer.end()
    try copy?.sync()
    try output.sync()
  }

  /// Not before the coordinator has answered, so that a run that cannot reach it leaves the earlier output.
  private func begin() {
    if !exchange(&hasBegun, with: true) { output.begin() }
  }

  private func merge(_ line: ArraySlice<UInt8>) throws(Failure) {
    guard let earlier else { return try add(line) }
    guard let position = ResultReader.index(of: line), position >= 0 else {
      throw Failure("the batch has a result without an index; --fresh runs the whole job again")
    }
    // The tasks that this round added follow all earlier ones.
    let index = position < retried.count ? retried[position] : earlierCount + position - retried.count
    while nextIndex <= index, let old = try earlier.nextLine() {
      if nextIndex < index { try add(old) }
      nextIndex += 1
    }
    let renumbered = JSONValue.object { object in
      JSONValue(trusted: line).forEachMember { key, value in
        if key == "index" { object.member("index", index) } else { object.member(key.string, value) }
      }
    }
    try add(renumbered.bytes)
  }

  private func add(_ line: ArraySlice<UInt8>) throws(Failure) {
    writer.add(line)
    guard copy != nil else { return }
    if JSONValue(trusted: line)["status"]?.isString("ok") != true { failed += 1 }
    try copy?.append(line)
  }
}
