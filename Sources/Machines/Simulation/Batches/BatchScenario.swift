package import Messages

/// What happens to a coordinator, its nodes and its disk: a text of one line a step, in `BatchScenario.language`.
package struct BatchScenario: Sendable {
  package struct Step: Sendable {
    package var time: Duration
    package var action: Action
    /// As written, for the trace.
    package var text: String
  }

  package typealias NodeReference = Scenario.MemberReference

  package enum Action: Sendable {
    case chance(Chance, Double)
    case latency(ClosedRange<Duration>)
    case sync(ClosedRange<Duration>)
    case drift(Double)
    case submit(tasks: Int)
    case fetch(tasks: Int, TaskLimit)
    case sweep(tasks: Int, hosts: Int)
    case post(tasks: Int, TaskLimit)
    case download(tasks: Int, hosts: Int)
    case work(tasks: Int, each: Duration)
    case join(items: Int)
    case crawl(pages: Int)
    case cancel(batch: Int)
    case pause(batch: Int, Bool)
    case crash(NodeReference)
    case restart(NodeReference)
    case partition(NodeReference)
    case heal(NodeReference)
    case star
    case mute(NodeReference)
    case slow(NodeReference, Bool)
    case refuse(NodeReference, Bool)
    /// Nil repairs the node.
    case defect(NodeReference, Defect?)
    case stall(NodeReference, Duration)
    case suspect(NodeReference)
    case drain(NodeReference)
    case kill(coordinator: Int)
    case power(coordinator: Int)
    case start(coordinator: Int)
    case full(Bool)
  }

  /// What is wrong with a node that is alive.
  package enum Defect: Sendable { case noRoute, hangs, fullStore, failsWork }

  /// What goes wrong now and then.
  package enum Chance: String, CaseIterable, Sendable {
    case breaks, refuses, unreached, garbles, doubles, late, partial, straggles, unanswered, poison, lost, renamed
    case lookups, released
  }

  package var name: String
  package var steps: [Step]
  package var end: Duration
  /// How many there are; each has every so many of the batches.
  package var coordinators = 1
  package static let coordinatorCounts = 1...4
  /// Equal nodes, in place of those that the seed and the command line choose.
  package var fleet: (nodes: Int, capacity: Int)?
  /// The results per second that `work` must reach.
  var throughput: Double?
  /// Whether even repeatable tasks must run only once.
  var forbidsRepeats = false

  package init(name: String, steps: [Step], end: Duration) {
    (self.name, self.steps, self.end) = (name, steps, end)
  }

  /// The defects in order, if they are all on one node, and nothing else happens but healthy tasks.
  var defectsOfOneNode: [Defect]? {
    var defects: [(node: NodeReference, defect: Defect)] = []
    for step in steps {
      switch step.action {
      case .defect(let node, let defect): if let defect { defects.append((node, defect)) }
      case .sweep, .download, .fetch, .post, .work: break
      default: return nil
      }
    }
    guard coordinators == 1, let first = defects.first, defects.allSatisfy({ $0.node == first.node }) else {
      return nil
    }
    return defects.map(\.defect)
  }
}
