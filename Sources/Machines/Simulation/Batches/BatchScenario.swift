package import Messages

/// The script for one run of the batch simulation: timed submissions, and faults of coordinators, nodes and disks.
///
/// Its text form has one step per line. `BatchScenario.language` describes every step.
package struct BatchScenario: Sendable {
  package struct Step: Sendable {
    package var time: Duration
    package var action: Action
    /// The step's source text, which is printed in the trace.
    package var text: String
  }

  /// A node's number, or a letter that stands for a node chosen by the seed.
  package typealias NodeReference = Scenario.MemberReference

  package enum Action: Sendable {
    /// Sets the probability of a random fault.
    case chance(Chance, Double)
    /// Sets the range of one-way network delays.
    case latency(ClosedRange<Duration>)
    /// Sets the range of disk sync latencies.
    case sync(ClosedRange<Duration>)
    /// Sets the maximum drift of the coordinators' clocks, as a fraction.
    case drift(Double)
    /// Submits a random batch of up to this many tasks.
    case submit(tasks: Int)
    /// Like `submit`, but concurrent producers add the tasks to an open batch, one per request.
    case produce(tasks: Int)
    /// Submits HTTP tasks with a per-host limit. Some follow redirects.
    case fetch(tasks: Int, TaskLimit)
    /// Submits GETs and POSTs that are spread over new hosts.
    case sweep(tasks: Int, hosts: Int)
    /// Submits POSTs to a single host.
    case post(tasks: Int, TaskLimit)
    /// Submits downloads that are spread over new hosts.
    case download(tasks: Int, hosts: Int)
    /// Submits repeatable tasks that make no requests and all take the same time.
    case work(tasks: Int, each: Duration)
    /// Like `work`, but the tasks are not repeatable.
    case transfer(tasks: Int, each: Duration)
    /// Submits a batch whose tasks are created from the items of pools (named lists of inputs).
    case join(items: Int)
    /// Submits a crawl, in which the result of each page adds tasks for the pages that it links to.
    case crawl(pages: Int)
    case cancel(batch: Int)
    /// Pauses the batch (true) or resumes it (false).
    case pause(batch: Int, Bool)
    case crash(NodeReference)
    case restart(NodeReference)
    /// Cuts the node off from the coordinators, and possibly from all other nodes, until `heal`.
    case partition(NodeReference)
    case heal(NodeReference)
    /// Disconnects the nodes from each other, so that they reach only the coordinators.
    case star
    /// Blocks the node's UDP gossip, leaving only TCP.
    case mute(NodeReference)
    /// Makes the node 20 times slower (true) or restores its speed (false).
    case slow(NodeReference, Bool)
    /// Starts or stops responding to shards with 503.
    case refuse(NodeReference, Bool)
    /// Gives the node a defect, or repairs it if the defect is nil.
    case defect(NodeReference, Defect?)
    /// Stops the node's event loops from running tasks for this long.
    case stall(NodeReference, Duration)
    /// Pauses the node's gossip for a few seconds, so that other members may suspect it.
    case suspect(NodeReference)
    /// Makes the node return its unstarted tasks, finish the others, and leave the cluster.
    case drain(NodeReference)
    case kill(coordinator: Int)
    /// Cuts the power, which may lose or corrupt unsynced writes.
    case power(coordinator: Int)
    case start(coordinator: Int)
    /// Fills the coordinators' disks (true) or frees them again (false).
    case full(Bool)
  }

  /// A malfunction of a node that stays up: it cannot connect to any host (`noRoute`), its requests time out (`hangs`),
  /// its download directory is full (`fullStore`), or it fails every task that makes no request (`failsWork`).
  package enum Defect: Sendable { case noRoute, hangs, fullStore, failsWork }

  /// A fault that occurs at random, with a probability that the scenario sets. Each case is a keyword of the scenario
  /// language.
  ///
  /// - A request to a node breaks (`breaks`), is rejected (`refuses`), cannot connect (`unreached`), gets a corrupt
  ///   response (`garbles`), or carries only part of its shard (`partial`).
  /// - A result arrives twice (`doubles`), or after its request has ended (`late`).
  /// - An attempt is very slow (`straggles`), has a slow DNS lookup (`lookups`), or crashes its node (`poison`).
  /// - The response to a submission (`unanswered`) or a gossip datagram (`lost`) is lost.
  /// - A coordinator restarts under a new name (`renamed`).
  package enum Chance: String, CaseIterable, Sendable {
    case breaks, refuses, unreached, garbles, doubles, late, partial, straggles, unanswered, poison, lost, renamed
    case lookups
  }

  package var name: String
  package var steps: [Step]
  /// The time at which all faults end. The run continues until all batches have finished.
  package var end: Duration
  /// The number of coordinators. Batches are assigned to them round-robin.
  package var coordinators = 1
  package static let coordinatorCounts = 1...4
  /// If set, the cluster has this many identical nodes, instead of those that the seed and the command line choose.
  package var fleet: (nodes: Int, capacity: Int)?
  /// The minimum results per second that the tasks of `work` steps must reach.
  var throughput: Double?
  /// Whether even repeatable tasks must run only once.
  var forbidsRepeats = false

  package init(name: String, steps: [Step], end: Duration) {
    self.name = name
    self.steps = steps
    self.end = end
  }

  /// The defects that the scenario gives to a single node, in order. Checkers use this to recognize a scenario in which
  /// only that node can cause a task to fail.
  ///
  /// Nil if there are several coordinators, no defective node or more than one, or any step other than defects and
  /// submissions of tasks that would succeed on a healthy node.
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
