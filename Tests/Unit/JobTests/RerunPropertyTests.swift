import Clockwork
import Fetch
import JSON
import Loop
import Tables
import Testing

@testable import Job

@Suite struct RerunPropertyTests {
  private final class Output: JobOutput {
    private(set) var results: [JSONValue] = []
    private var staged: [JSONValue] = []

    let isFile = true
    var isEmpty: Bool { results.isEmpty }
    var receipts: Set<Int> { Set(results.compactMap { $0["value"]?["body"]?.int }) }

    func begin() { staged = [] }
    func add(_ result: ArraySlice<UInt8>) { staged.append(JSONValue(trusted: result)) }
    func keepPrevious() {}
    func publish() { results = staged }
  }

  /// A user who runs a job on a table of orders. Each order is posted with the same attachment.
  private struct User {
    var job = JobDescription()
    var orders = Array(1...6)
    /// Leading zeros of the order IDs. Changing them reformats the IDs without changing their values.
    var padding = "00"
    var attachment = "old"
    /// A column that the requests do not use. It is edited only while the ids identify the rows.
    var note = ""
    let output = Output()

    /// - Returns: whether the run has written its output.
    func run(on cluster: FakeCluster) async throws -> Bool {
      var input = JobInput(job)
      var dates = DateOrder()
      for cell in orders.map({ padding + String($0) }) {
        let args = #"{"url":"http://a/","method":"POST","body":"\#(cell)","body_file":{"store":"s","path":"f"}}"#
        var normalized = NormalizedRow()
        normalized.add(ArraySlice(cell.utf8), seed: 0, order: &dates)
        normalized.add(ArraySlice(note.utf8), seed: 1, order: &dates)
        let task = try JSONValue.parse(#"{"task":"http","id":"\#(cell)","args":\#(args)}"#)
        try input.add(task, content: Digest(cell + note).bits, normalized: normalized)
      }
      try await input.digestUploads { (_: StoredFile) in attachment }
      var emitted: [JSONValue] = []
      let runner = JobRunner(input, on: cluster) {
        if case .result(let line) = $0 { emitted.append(.init(trusted: line)) }
      }
      guard let runner else { return false }
      let ending: JobRunner.Ending
      do { ending = try await runner.run(to: output) } catch {
        if !note.isEmpty, "\(error)".contains("restore the ids") { return false }
        let isRightlyRefused = (error as? JobError)?.kind == .refusal && attachment != "old" && !job.sendsOnlyNew
        guard isRightlyRefused || error is FakeCluster.Killed else { throw error }
        return false
      }
      runner.cleanUp()
      // The emitted events must match the output's results, without duplicates. IDs are excluded from the comparison
      // because a stored result is written with its row's current ID.
      let shown = emitted.map { $0.setting("id", to: nil).text }
      let written = output.results.map { $0.setting("id", to: nil).text }
      #expect(Set(shown).count == shown.count && Set(shown).isSubset(of: written))
      if case .done = ending { #expect(shown.count == written.count) }
      return true
    }
  }

  // With the last two seeds, a retry fails while its source batch is missing.
  @Test("no row is resent unless requested, and no result is lost", arguments: Array(UInt64(0)..<40) + [809, 849])
  func nextSteps(seed: UInt64) async throws {
    let directory = try ScratchDirectory.create()
    let cluster = FakeCluster(seed: seed)
    defer { Directory.removeTree(directory) }
    var user = User()
    var random = SplitMix64(seed: ~seed)
    func oneIn(_ count: Int) -> Bool { Int.random(in: 0..<count, using: &random) == 0 }
    user.job.stateDirectory = directory + "/state"
    user.job.coordinator = "fake"
    user.job.emitsResults = true
    for _ in 0..<12 {
      cluster.plannedExit = oneIn(3) ? nil : (Int.random(in: 0..<12, using: &random), oneIn(2))
      let before = user.output.receipts
      if try await user.run(on: cluster) {
        try #require(user.output.receipts.isSuperset(of: before.union(cluster.delivered)))
      }
      try #require(Set(cluster.effects).count == cluster.effects.count)
      if oneIn(2) { cluster.retryAsOperator() }
      if oneIn(4) { cluster.loseBatches() } else if oneIn(2) { cluster.restoreBatches() }
      if oneIn(3) { continue }
      if oneIn(2) { user.orders = Array(1...user.orders.count + 4).shuffled(using: &random) }
      if oneIn(3) { user.padding = user.padding.isEmpty ? "00" : "" }
      if oneIn(20) { user.attachment = "new" }
      user.job.sendsOnlyNew = oneIn(3)
      user.job.resend.safeFailures = oneIn(2)
      user.job.idColumn = oneIn(2) ? "n" : nil
    }
    try await finish(&user, on: cluster)
  }

  @Test("no row is sent twice when it is edited and its id is also reformatted", arguments: UInt64(0)..<40)
  func editsWithReformattedIDs(seed: UInt64) async throws {
    let directory = try ScratchDirectory.create()
    let cluster = FakeCluster(seed: seed)
    defer { Directory.removeTree(directory) }
    var user = User()
    var random = SplitMix64(seed: ~seed)
    func oneIn(_ count: Int) -> Bool { Int.random(in: 0..<count, using: &random) == 0 }
    user.job.stateDirectory = directory + "/state"
    user.job.coordinator = "fake"
    user.job.emitsResults = true
    user.job.idColumn = "n"
    for step in 0..<12 {
      cluster.plannedExit = oneIn(2) ? nil : (Int.random(in: 0..<12, using: &random), oneIn(2))
      _ = try await user.run(on: cluster)
      try #require(Set(cluster.effects).count == cluster.effects.count)
      if oneIn(4) { cluster.loseBatches() } else if oneIn(2) { cluster.restoreBatches() }
      if oneIn(2) { user.orders = Array(1...user.orders.count + 4).shuffled(using: &random) }
      if oneIn(2) { user.padding = user.padding.isEmpty ? "00" : "" }
      if oneIn(2) { user.note = "edit \(step)" }
      user.job.sendsOnlyNew = oneIn(2)
    }
    // If the run is rejected, the error advises restoring the IDs, so switch to the other of the two ID formats.
    cluster.plannedExit = nil
    if try await !user.run(on: cluster) { user.padding = user.padding.isEmpty ? "00" : "" }
    try await finish(&user, on: cluster)
  }

  /// Runs the job to completion, and checks that every order was created exactly once and has its own result.
  private func finish(_ user: inout User, on cluster: FakeCluster) async throws {
    cluster.restoreBatches()
    cluster.plannedExit = nil
    cluster.isShopHealthy = true
    user.job.sendsOnlyNew = true
    user.job.resend.safeFailures = true
    // The first run may only finish an interrupted round.
    for _ in 0..<2 { _ = try await user.run(on: cluster) }
    #expect(cluster.effects.sorted() == user.orders.sorted())
    #expect(user.output.results.count == user.orders.count)
    for (order, result) in zip(user.orders, user.output.results) {
      #expect(result["value"]?["body"]?.int == order || result["error"]?["http"]?["status"]?.int == 500, "\(result)")
    }
  }
}
