import Batch
import JSON
import Net

/// The body of a retry request with `?listed=true`: the indexes of the tasks to retry, and optional changes to them.
struct RetryList {
  static let fields = ["indexes", "amend", "amend_args"]
  static let maxBodyBytes = 2 << 20
  private static let maxIndexes = 100_000

  let indexes: [Int]
  let amendment: TaskAmendment?

  init(_ body: JSONValue?, of batch: BatchRecord) throws(Problem) {
    guard batch.outcome != nil else {
      throw Problem(
        status: 409, code: "batch_runs", title: "The batch is still running",
        detail: "A listed task might run twice at once; wait for the batch to end, or cancel it.")
    }
    let rule = "indexes must list 1 to \(Self.maxIndexes) indexes below \(batch.total), in ascending order."
    var indexes: [Int] = []
    try body?["indexes"]?.forEachElement { element throws(Problem) in
      guard let index = element.int, index > indexes.last ?? -1, index < batch.total, indexes.count < Self.maxIndexes
      else { throw .badRequest(rule, pointer: "/indexes") }
      indexes.append(index)
    }
    guard !indexes.isEmpty else { throw .badRequest(rule, pointer: "/indexes") }
    let amend = body?["amend"]
    let args = body?["amend_args"]
    let isAmended = amend != nil || args != nil
    self.indexes = indexes
    amendment = isAmended ? TaskAmendment(json: amend ?? .object { _ in }, args: args) : nil
    guard amendment != nil || !isAmended else {
      throw .badRequest(
        "amend takes timeout_s, attempts, proxy, credentials and context; amend_args takes "
          + "\(TaskAmendment.argumentNames.joined(separator: ", ")).", pointer: amend == nil ? "/amend_args" : "/amend")
    }
  }
}
