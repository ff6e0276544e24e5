/// The worker processes and connections of a simulated node. Each is a slot, and runs (attempts, identified by number)
/// get slots in FIFO order.
struct VirtualSlots {
  enum Kind: Hashable {
    case process(type: String)
    case connection(host: UInt32)
  }

  /// For each kind, the runs that hold a slot, followed by the runs that wait for one.
  private var queues: [Kind: [Int]] = [:]
  /// The number of worker processes by task type. Other types are unlimited.
  private let processes: [String: Int]
  private let connectionsPerHost: Int?

  init(processes: [String: Int], connectionsPerHost: Int?) {
    self.processes = processes
    self.connectionsPerHost = connectionsPerHost
  }

  /// Acquires a slot, or queues the run for one.
  ///
  /// - Returns: false if the run must wait until a call to `release` returns its number.
  mutating func acquire(_ kind: Kind, for run: Int) -> Bool {
    guard let count = count(of: kind) else { return true }
    queues[kind, default: []].append(run)
    return queues[kind, default: []].count <= count
  }

  /// Releases the run's slot, or removes the run from the queue.
  ///
  /// - Returns: the waiting run that gets the freed slot, if any.
  mutating func release(_ kind: Kind, of run: Int) -> Int? {
    guard let count = count(of: kind), let position = queues[kind]?.firstIndex(of: run) else { return nil }
    queues[kind]?.remove(at: position)
    // If the run held a slot, the first waiting run has moved up into the last slot, at index `count - 1`.
    return position < count ? queues[kind]?.dropFirst(count - 1).first : nil
  }

  /// The number of slots, or nil if unlimited.
  private func count(of kind: Kind) -> Int? {
    switch kind {
    case .process(let type): processes[type]
    case .connection: connectionsPerHost
    }
  }
}
