import Batch
import Clockwork
import Loop

/// Knows where the tasks, items or results of a batch or a pool are in its logs.
protocol LogIndex: AnyObject {
  func appended(_ chunk: LogChunk, at offset: Int)
  /// The log of tasks or items ends at that offset again, with so many of them.
  func truncated(by bytes: Int, at offset: Int, total: Int)
}

/// The journal machine's shell: performs its writes on the engine, and passes its other effects on.
///
/// Guarded by: the loop's thread.
final class JournalWriter {
  typealias Completion = (JournalMachine.Refusal?) -> Void

  private let engine: any JournalEngine
  private(set) var machine = JournalMachine()
  /// The failure for which requests were last refused.
  private(set) var lastTrouble = JournalTrouble.full
  var index: (UUIDv7) -> (any LogIndex)? = { _ in nil }
  var onDropped: (UUIDv7) -> Void = { _ in }
  var onResultsAppended: () -> Void = {}
  var onAccepted: (BatchManifest) -> Void = { _ in }
  var onItemsAdded: (_ pool: UUIDv7, _ count: Int, ItemOrigin?) -> Void = { _, _, _ in }
  var onPoolClosed: (UUIDv7) -> Void = { _ in }
  /// Gets the effects that concern running batches.
  var onEffect: (JournalMachine.Effect) -> Void = { _ in }
  @exclusivity(unchecked) private var effects: [JournalMachine.Effect?] = []
  @exclusivity(unchecked) private var newEffects: [JournalMachine.Effect] = []
  private var isPerforming = false
  private var completions: [JournalMachine.Request: Completion] = [:]
  private var lastRequest = 0

  init(_ engine: any JournalEngine) { self.engine = engine }

  /// The machine takes the input at once, so its queries are always current. If an effect has caused the input, the new
  /// effects wait for the earlier ones.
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

  /// Names a request for an input. The completion is called once it is durable, or with the reason why it is not kept.
  func request(_ completion: @escaping Completion) -> JournalMachine.Request {
    lastRequest += 1
    completions[JournalMachine.Request(lastRequest)] = completion
    return JournalMachine.Request(lastRequest)
  }

  /// Refuses the submissions, offers and closings that are not durable.
  func refusePending(_ trouble: JournalTrouble) {
    lastTrouble = trouble
    feed(.storeFailed)
  }

  /// For a closed engine, which completes none of them.
  func dropRequests() { completions = [:] }

  private func perform(_ effect: JournalMachine.Effect) {
    switch effect {
    case .create(let log): engine.create(log)
    case .append(let chunk):
      let offset = engine.append(chunk.bytes, to: chunk.log)
      index(chunk.log.owner)?.appended(chunk, at: offset)
      if !chunk.indexes.isEmpty { onResultsAppended() }
    case .commit(let commit):
      engine.makeDurable(commit.log) { [weak self] in self?.feed(.committed(commit)) }
    case .truncate(let log, let bytes, let total, let erasure):
      let offset = engine.end(of: log) - bytes
      index(log.owner)?.truncated(by: bytes, at: offset, total: total)
      engine.cut(log, at: offset) { [weak self] in self?.feed(.erased(erasure)) }
    case .drop(let id, let erasure):
      onDropped(id)
      engine.drop(id) { [weak self] in self?.feed(.erased(erasure)) }
    case .acknowledge(let request, let refusal): completions.removeValue(forKey: request)?(refusal)
    case .publish(_, .batch(let manifest, _)): onAccepted(manifest)
    case .publish(let pool, .items(let count, let origin)): onItemsAdded(pool, count, origin)
    case .publish(let pool, .poolClosed): onPoolClosed(pool)
    default: onEffect(effect)
    }
  }
}
