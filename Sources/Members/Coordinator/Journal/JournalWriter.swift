import Batch
import Clockwork
import Loop

/// An index of the record offsets in the logs of a batch or a pool. A pool is a named collection of items, which are
/// task inputs.
protocol LogIndex: AnyObject {
  func appended(_ chunk: LogChunk, at offset: Int)
  /// Called when the log of tasks or items has been truncated at `offset`, which leaves `total` of them.
  func truncated(by bytes: Int, at offset: Int, total: Int)
}

/// Drives the `JournalMachine`, the pure state machine that orders journal writes and the actions that depend on them.
/// This class performs the machine's writes on the storage engine, and passes its other effects to callbacks.
///
/// Guarded by: the loop's thread.
final class JournalWriter {
  typealias Completion = (JournalMachine.Refusal?) -> Void

  private let engine: any JournalEngine
  private(set) var machine = JournalMachine()
  /// The failure that most recently caused requests to be refused.
  private(set) var lastFailure = JournalFailure.full
  /// Looks up the index of a batch or a pool by its ID.
  var index: (UUIDv7) -> (any LogIndex)? = { _ in nil }
  /// Called when the machine deletes the logs of a batch or a pool.
  var onDropped: (UUIDv7) -> Void = { _ in }
  var onResultsAppended: () -> Void = {}
  /// Called when the submission of a batch has become durable.
  var onAccepted: (BatchManifest) -> Void = { _ in }
  var onItemsAdded: (_ pool: UUIDv7, _ count: Int) -> Void = { _, _ in }
  var onPoolClosed: (UUIDv7) -> Void = { _ in }
  /// Receives the effects that concern running batches.
  var onEffect: (JournalMachine.Effect) -> Void = { _ in }
  /// The queue of effects to perform. Each is moved out when it is performed, which leaves nil.
  @exclusivity(unchecked) private var effects: [JournalMachine.Effect?] = []
  /// A reusable buffer for the effects of one input.
  @exclusivity(unchecked) private var newEffects: [JournalMachine.Effect] = []
  private var isPerforming = false
  private var completions: [JournalMachine.Request: Completion] = [:]
  private var lastRequest = 0

  init(_ engine: any JournalEngine) { self.engine = engine }

  /// Reads the machine's state on hot paths, without the copy of the machine that calling a method on the property
  /// makes. `body` must not mutate the machine.
  func query<Value>(_ body: (inout JournalMachine) -> Value) -> Value { body(&machine) }

  /// Passes an input to the machine immediately, so that queries always see current state. If an effect caused the
  /// input, the new effects are performed after the earlier ones.
  func feed(_ input: consuming JournalMachine.Input) {
    machine.handle(input, at: WallClock.now, into: &newEffects)
    for effect in newEffects { effects.append(effect) }
    newEffects.removeAll(keepingCapacity: true)
    guard !isPerforming else { return }
    isPerforming = true
    var next = 0
    while next < effects.count, let effect = effects[next].take() {
      next += 1
      perform(effect)
    }
    effects.removeAll(keepingCapacity: true)
    isPerforming = false
  }

  /// Registers a completion, and returns a request ID to include in an input. The completion receives nil once the
  /// request is durable, or else the reason why it was refused.
  func request(_ completion: @escaping Completion) -> JournalMachine.Request {
    lastRequest += 1
    completions[JournalMachine.Request(lastRequest)] = completion
    return JournalMachine.Request(lastRequest)
  }

  /// Refuses all requests that are not durable yet and that submit a batch, add tasks or items, or close a batch or a
  /// pool.
  func refusePending(_ failure: JournalFailure) {
    lastFailure = failure
    feed(.storeFailed)
  }

  /// Discards the pending completions. Call this after closing the engine, which will never complete them.
  func dropRequests() { completions = [:] }

  private func perform(_ effect: JournalMachine.Effect) {
    switch effect {
    case .create(let log): engine.create(log)
    case .append(let chunk):
      let offset = engine.append(chunk.bytes, to: chunk.log)
      index(chunk.log.owner)?.appended(chunk, at: offset)
      if !chunk.indexes.isEmpty { onResultsAppended() }
    case .commit(let commit):
      engine.makeDurableCumulatively(commit.log) { [weak self] in self?.feed(.committed(commit)) }
    case .truncate(let log, let bytes, let total, let erasure):
      let offset = engine.end(of: log) - bytes
      index(log.owner)?.truncated(by: bytes, at: offset, total: total)
      engine.truncate(log, at: offset) { [weak self] in self?.feed(.erased(erasure)) }
    case .drop(let id, let erasure):
      onDropped(id)
      engine.drop(id) { [weak self] in self?.feed(.erased(erasure)) }
    case .acknowledge(let request, let refusal): completions.removeValue(forKey: request)?(refusal)
    case .publish(_, .batch(let manifest, _)): onAccepted(manifest)
    case .publish(let pool, .items(let count)): onItemsAdded(pool, count)
    case .publish(let pool, .poolClosed): onPoolClosed(pool)
    default: onEffect(effect)
    }
  }
}
