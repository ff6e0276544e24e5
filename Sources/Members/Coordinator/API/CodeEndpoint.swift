import Batch
import Clockwork
import Digests
import HTTP
import Loop
import Messages
import Net

/// Handles `PUT /batches/{id}/code/{hash}`, which uploads code that a batch's tasks run on the nodes. The batch must be
/// open (still accepting tasks). Its `intake` appends the code to the journal, in the same way as added tasks.
///
/// Guarded by: the loop's thread.
final class CodeEndpoint {
  /// The limit for the code of all running batches, which stays in memory.
  private static let maxTotalBytes = 256 << 20

  private let dispatcher: Dispatcher
  private let journal: Journal
  private let memoryBudget: RequestMemoryBudget

  init(dispatcher: Dispatcher, journal: Journal, memoryBudget: RequestMemoryBudget) {
    self.dispatcher = dispatcher
    self.journal = journal
    self.memoryBudget = memoryBudget
  }

  func store(_ hash: String, in batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    guard dispatcher.authenticatesClients else { throw .unauthenticatedCode }
    guard !memoryBudget.isFull else { throw .requestMemoryExhausted }
    // The body's size is not known yet, so reserve the maximum.
    memoryBudget.usedBytes += ShippedCode.maxBytes
    let finish = { [memoryBudget] (problem: Problem?) in
      memoryBudget.usedBytes -= ShippedCode.maxBytes
      if let problem { exchange.respond(problem) } else { exchange.respond(status: 204) }
    }
    exchange.collectBody(upTo: ShippedCode.maxBytes) { [self] body in
      switch body {
      case .failure(let error): finish(Problem(error))
      case .success(let bytes):
        BackgroundThread.offloadIfLarge(bytes.count, on: exchange.loop, { Digest.sha256(bytes) }) { [self] actual in
          guard actual == hash else { return finish(.badRequest("The body's SHA-256 is \(actual); use that path.")) }
          store(ShippedCode(hash: hash, bytes: bytes), in: batch, finish)
        }
      }
    }
  }

  private func store(_ code: ShippedCode, in batch: BatchRecord, _ finish: @escaping (Problem?) -> Void) {
    let stored = journal.writer.machine.code(of: batch.id)
    guard stored[code.hash] == nil else { return finish(nil) }
    guard let intake = batch.intake else { return finish(.closedBatch(batch)) }
    if let failure = journal.engine.failure { return finish(.noSpace(failure)) }
    guard stored.hasCapacity(forBytes: code.bytes.count) else { return finish(.tooMuchCode) }
    guard journal.writer.machine.codeBytes + code.bytes.count <= Self.maxTotalBytes else {
      return finish(.codeMemoryFull)
    }
    // An offer is one atomic addition to the batch. This one carries code and no tasks.
    var offer = TaskOffer()
    offer.code = code
    intake.add(offer, finish)
  }
}

extension Problem {
  fileprivate static let unauthenticatedCode = Problem(
    status: 403, code: "forbidden", title: "An unauthenticated coordinator accepts no code",
    detail: "Anyone who reaches it could run code on the nodes. Start it with --secure (manual: guides/hosts.md).")

  fileprivate static let tooMuchCode = Problem(
    status: 413, code: "too_large", title: "The batch has too much code",
    detail: "A batch stores at most \(ShippedCode.batchLimit.count) uploads, of "
      + "\(ShippedCode.batchLimit.bytes >> 20) MiB in total; start another batch.")

  fileprivate static let codeMemoryFull = Problem(
    status: 503, code: "full", title: "The coordinator is full",
    detail: "The code of running batches takes 256 MiB; retry when one has ended.", retryAfter: 10)
}
