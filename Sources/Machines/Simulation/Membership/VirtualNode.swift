import Clockwork
import Swim

/// One simulated cluster member: the production `Swim` state machine, and the state of the process that runs it.
struct VirtualNode {
  enum Condition: Equatable {
    /// Not started yet.
    case waiting
    case running
    /// Stopped as if by SIGSTOP, so its socket buffers fill up.
    case paused
    case crashed
    case left
  }

  let number: Int
  let name: String
  var machine: Swim
  var clock = VirtualClock()
  var condition = Condition.waiting
  /// Incremented on each start, so that pending events of an earlier process can be dropped.
  var life = 0
  /// When the state machine's timer fires, in the simulation's true time rather than on `clock`.
  var wakeAt: Instant?
  /// Unread inputs that have accumulated because the member was paused.
  var backlog: [Swim.Input] = []
  /// Until this time, others may legitimately declare the member dead, because it was paused, partitioned or recently
  /// restarted.
  var excusedUntil = Instant.zero
  /// Whether others may legitimately declare the member dead because of blocked links, or because it has too few peers
  /// on a lossy network.
  var isHelpless = false
  /// Whether any fault has affected the member. If so, statistics about healthy members exclude it.
  var isAfflicted = false
  var meta: [UInt8] = []
  /// The number of times that the member has restarted at a new address.
  var moves = 0

  /// The approximate number of small datagrams that fit in a Linux socket buffer (212,992 bytes, at about 768 each).
  /// Further datagrams are dropped.
  static let maxBacklogDatagrams = 256

  init(number: Int, machine: Swim) {
    self.number = number
    self.machine = machine
    name = VirtualNode.name(number)
  }

  var isUp: Bool { condition == .running || condition == .paused }

  static func name(_ number: Int) -> String { "m\(number)" }

  static func number(of name: String) -> Int? { Int(name.dropFirst()) }

  var address: Swim.Address { Self.address(number, moves: moves) }

  /// Added to a member number to get an address that no member has. Member numbers are far below a million.
  static let unusedAddressOffset = 1_000_000
  /// The distance between a member's successive addresses.
  private static let addressStride = 2_000_000
  /// The address of member 0, which is 10.0.0.1.
  private static let firstAddress = 0x0a00_0001
  /// The limit on `moves`, which keeps addresses within 32 bits.
  static let maxMoves = 1000

  static func address(_ number: Int, moves: Int = 0) -> Swim.Address {
    Swim.Address(version4: UInt32(firstAddress + number + moves * addressStride), port: 7946)
  }

  /// Returns the number of the member that has, or once had, the address.
  static func number(of address: Swim.Address) -> Int {
    (Int(address.ipBytes.reduce(UInt32(0)) { $0 << 8 | UInt32($1) }) - firstAddress) % addressStride
  }
}
