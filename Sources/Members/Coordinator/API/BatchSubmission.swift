import Batch
import JSON
import Messages
import Net

/// Receives the body of one `POST /batches` request. It applies the body's settings to the new batch, and then has the
/// endpoint accept or reject the batch. `Draft` validates and collects the tasks.
///
/// Guarded by: the loop's thread. The `SubmissionReader` that reads the body keeps this object alive.
final class BatchSubmission<Draft: LineDraft>: SubmissionReceiver {
  let draft: Draft
  private let exchange: HTTPExchange
  private let head: SubmissionHead
  private let batch: BatchDraft
  private let endpoint: SubmissionEndpoint
  private let journal: Journal
  private let batchQuota: BatchQuota

  init(
    _ exchange: HTTPExchange, _ head: SubmissionHead, _ batch: BatchDraft, readBy draft: Draft,
    _ endpoint: SubmissionEndpoint, _ journal: Journal, batchQuota: BatchQuota
  ) {
    self.exchange = exchange
    self.head = head
    self.batch = batch
    self.endpoint = endpoint
    self.draft = draft
    self.journal = journal
    self.batchQuota = batchQuota
  }

  var rejection: Problem? { batchQuota.rejection() }

  /// Pauses the upload while tasks arrive faster than the journal can write them.
  func applyBackpressure(to reader: SubmissionReader<BatchSubmission>) {
    guard batch.journal.pendingBytes > JournalLimits.submissionBytes else { return }
    reader.pause()
    batch.journal.makeTasksDurable { reader.resume() }
  }

  func applySettings(_ document: SubmissionDocument) throws(Problem) {
    batch.options = document.options
    if let template = document.template, let take = document.take {
      try Self.check(template, take, batch.tasks.defaults)
      batch.poolJoin = (template, take)
    }
  }

  /// Validates a task template against `take`, the names of the pools (collections of input items) that fill it in.
  private static func check(_ template: JSONValue, _ take: [String], _ defaults: TaskFields?) throws(Problem) {
    do throws(TaskSpecError) { _ = try TaskTemplate(template, taking: take, defaults: defaults) } catch {
      let error = error.prefixed(JSONPointer(tokens: ["template"]))
      throw .badRequest("\(error.pointer): \(error.detail)", pointer: error.pointer.description)
    }
  }

  let tooLargeHint = "send the tasks as application/x-ndjson, which has no size limit."

  /// Called once the entire body is valid. Copies the state of the batch that `?inherit=` names, checks that no other
  /// batch already retries the same tasks, and commits the batch.
  func accept(_ digest: BodyDigest) {
    batch.inheritHistory(of: batch.ancestor) { [self] problem in
      if let problem = problem ?? endpoint.claimRetriedTasks(of: batch, exchange, owner: exchange.caller?.name) {
        refuse(problem)
      } else {
        endpoint.accept(exchange, head, batch, digest)
      }
    }
  }

  func refuse(_ problem: Problem) { endpoint.refuse(exchange, batch, problem) }
}
