import Messages

/// What tasks of one lane have in common beside their key. A batch has few kinds, but may have a lane for each task.
struct LaneKind: Hashable, Sendable {
  /// The number of the type in its batch.
  let type: UInt32
  var priority: Int8
  let hasKey: Bool
  let limit: TaskLimit?
}

/// Queued tasks of one batch that are alike to the scheduler, first in first out, linked through their slots: 40 bytes.
struct Lane: Sendable {
  /// What tells it from the others of its batch.
  struct Identity: Equatable, Sendable {
    /// Zero without a key.
    let keyHash: UInt64
    /// The host that its tasks turn to; zero for none.
    let host: UInt32
    /// Its place in the batch's `kinds`.
    let kind: UInt32

    /// Keys are hashes already: the others need only keep apart.
    var hash: UInt64 { keyHash ^ (UInt64(kind) << 32 | UInt64(host)) &* 0x9e37_79b9_7f4a_7c15 >> 16 }
  }

  /// Where a lane that holds tasks waits.
  enum Place: Equatable, Sendable {
    case nowhere
    /// In a stream of its batch: its tasks can be sent as soon as a node has room.
    case ready(stream: UInt32)
    /// At its key's limit, or for the end of its key's pause.
    case limited
    /// It has a key, and no node that can run it takes work.
    case homeless
    /// Its batch rests.
    case resting
  }

  let keyHash: UInt64
  let host: UInt32
  let kind: UInt32
  /// The first of its tasks; some behind it may have ended while they waited.
  var head = TaskSlot.none
  var tail = TaskSlot.none
  var count: UInt32 = 0
  /// The next lane of the same level of its stream.
  var next = TaskSlot.none
  /// The slot of its key's limiter, once one of its tasks has come to its turn.
  var limiter = TaskSlot.none
  /// The number of a stream, or one of the four greatest numbers: an enum would take four bytes more.
  private var packedPlace = UInt32.max

  init(_ identity: Identity) { (keyHash, host, kind) = (identity.keyHash, identity.host, identity.kind) }

  var identity: Identity { Identity(keyHash: keyHash, host: host, kind: kind) }

  var place: Place {
    get {
      switch packedPlace {
      case .max: .nowhere
      case .max - 1: .limited
      case .max - 2: .homeless
      case .max - 3: .resting
      default: .ready(stream: packedPlace)
      }
    }
    set {
      packedPlace =
        switch newValue {
        case .nowhere: .max
        case .limited: .max - 1
        case .homeless: .max - 2
        case .resting: .max - 3
        case .ready(let stream): stream
        }
    }
  }
}
