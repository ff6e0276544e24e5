internal import Clockwork
internal import JSON

/// Schedules the concurrent rounds (iterations) of a `for_each` step with `at_once` in a flow (a task that runs a
/// scripted sequence of HTTP requests). Each round runs in its own `FlowMachine`.
///
/// The shell runs up to `concurrency` rounds at a time, and passes each to `finish` once its machine has ended. When no
/// round is running and `next` returns nil, the shell passes this value back to the flow as `Input.joined`.
package struct FlowRounds: Sendable {
  package struct Round: Sendable {
    let index: Int
    package var machine: FlowMachine
  }

  package let concurrency: Int
  /// The machine that each round starts as a copy of.
  private let template: FlowMachine
  /// The name of the loop variable.
  private let name: String
  private let elements: [JSONValue]
  /// The server that the list of elements came from, if any.
  private let source: Provenance
  private var generator: SplitMix64
  private var startedCount = 0
  /// The number of rounds merged into `collected`. Rounds are merged in the order of `elements`.
  private var mergedCount = 0
  /// The values collected by rounds that finished out of order, by round index.
  private var unmerged: [Int: CollectedLists] = [:]
  private var collectedBytes = 0
  private(set) var collected = CollectedLists()
  /// The first failure. No round starts after it, and the shell cancels the running rounds.
  package private(set) var failure: FlowFailure?
  /// Whether a finished round may have sent a request with side effects.
  private(set) var mayHaveTakenEffect = false

  /// - Parameter template: the machine at the first step of a round.
  init(_ step: RoundsStep, over elements: [JSONValue], template: FlowMachine, seed: UInt64) {
    self.template = template
    self.elements = elements
    name = step.name
    source = template.variables.provenance(of: step.list)
    concurrency = min(step.atOnce, elements.count)
    generator = SplitMix64(seed: seed)
  }

  package mutating func next() -> Round? {
    guard failure == nil, startedCount < elements.count else { return nil }
    var machine = template
    machine.variables.generator = SplitMix64(seed: generator.next())
    do throws(FlowFailure) { try machine.variables.set(name, to: elements[startedCount], from: source) } catch {
      failure = error
      return nil
    }
    startedCount += 1
    return Round(index: startedCount - 1, machine: machine)
  }

  /// - Parameter failure: the round's failure, or nil if the round succeeded.
  package mutating func finish(_ round: Round, failure: FlowFailure?) {
    mayHaveTakenEffect = mayHaveTakenEffect || round.machine.mayHaveTakenEffect
    self.failure = self.failure ?? failure
    guard self.failure == nil, let lists = round.machine.branch?.collected else { return }
    collectedBytes += lists.byteCount
    guard collectedBytes <= FlowLimits.maxVariableBytes else {
      self.failure = CollectedLists.tooLarge
      return
    }
    unmerged[round.index] = lists
    while let next = unmerged.removeValue(forKey: mergedCount) {
      for (name, list) in next.lists { collected.append(list.elements[...], to: name, from: list.source) }
      mergedCount += 1
    }
  }
}

/// The values that the `collect` steps of concurrent rounds append to the flow's lists.
struct CollectedLists: Sendable {
  static let tooLarge = FlowFailure(.tooLarge, "the rounds collect more than \(FlowLimits.maxVariableBytes) bytes")

  /// The lists by variable name. `elements` holds comma-separated JSON values, and `source` is the server that they
  /// came from.
  private(set) var lists: [String: (elements: [UInt8], source: Provenance)] = [:]
  private(set) var byteCount = 0

  mutating func append(_ elements: ArraySlice<UInt8>, to name: String, from source: Provenance) {
    var list = lists.removeValue(forKey: name) ?? ([], source)
    if !list.elements.isEmpty { list.elements.append(UInt8(ascii: ",")) }
    list.elements += elements
    lists[name] = (list.elements, source.merged(with: list.source))
    byteCount += elements.count + 1
  }
}
