/// The worker processes and the connections of a virtual node. Runs get them first come, first served.
struct VirtualSlots {
  enum Kind: Hashable {
    case process(type: String)
    case connection(host: UInt32)
  }

  /// The holders, followed by the runs that wait.
  private var queues: [Kind: [Int]] = [:]
  private let processes: [String: Int]
  private let connectionsPerHost: Int?

  init(processes: [String: Int], connectionsPerHost: Int?) {
    (self.processes, self.connectionsPerHost) = (processes, connectionsPerHost)
  }

  /// - Returns: false if the run has to wait until a `release` names it.
  mutating func take(_ kind: Kind, for run: Int) -> Bool {
    guard let count = count(of: kind) else { return true }
    queues[kind, default: []].append(run)
    return queues[kind, default: []].count <= count
  }

  /// Ends the run's hold on a slot, or its wait for one.
  ///
  /// - Returns: the run that gets the slot.
  mutating func release(_ kind: Kind, of run: Int) -> Int? {
    guard let count = count(of: kind), let position = queues[kind]?.firstIndex(of: run) else { return nil }
    queues[kind]?.remove(at: position)
    return position < count ? queues[kind]?.dropFirst(count - 1).first : nil
  }

  private func count(of kind: Kind) -> Int? {
    switch kind {
    case .process(let type): processes[type]
    case .connection: connectionsPerHost
    }
  }
}
