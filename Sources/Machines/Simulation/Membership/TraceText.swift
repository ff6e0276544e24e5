import Clockwork
import Swim

// Formats gossip messages and membership events for the trace of the membership simulation.

extension Trace {
  /// Mixes a datagram into the trace's digest, and records a summary if the scenario records packets.
  mutating func packet(_ time: Instant, _ from: Int, _ to: Int, _ bytes: [UInt8], _ messages: [Message]) {
    fold(UInt64(bitPattern: time.nanoseconds))
    fold(UInt64(from) << 32 | UInt64(truncatingIfNeeded: to))
    fold(bytes)
    guard recordingMode == .packets else { return }
    appendToRecord(time, "m\(from) > m\(to): \(messages.map(\.summary).joined(separator: ", "))")
  }

  /// Records a summary of a message on a TCP stream, if the scenario records packets.
  mutating func stream(_ time: Instant, _ from: Int, _ to: Int, _ message: StreamMessage) {
    guard recordingMode == .packets else { return }
    appendToRecord(time, "m\(from) => m\(to): \(message.summary)")
  }
}

extension MemberEvent {
  var summary: String {
    switch self {
    case .joined(let member): "\(member.name) joined at \(member.incarnation)"
    case .updated(let member): "\(member.name) updated at \(member.incarnation)"
    case .suspected(let member):
      "\(member.name) suspected at \(member.incarnation) by \(member.suspectedBy.joined(separator: " "))"
    case .refuted(let member): "\(member.name) refuted at \(member.incarnation)"
    case .died(let member, _):
      "\(member.name) died at \(member.incarnation)"
        + (member.suspectedBy.isEmpty ? "" : ", accused by \(member.suspectedBy.joined(separator: " "))")
    case .left(let member): "\(member.name) left at \(member.incarnation)"
    case .reaped(let member): "\(member.name) forgotten"
    case .nameConflict(let name, let held, let claimed): "\(name) is held by \(held) and claimed by \(claimed)"
    case .unreachableByDatagram(let member): "\(member.name) answers on streams only"
    case .versionMismatch(let address, let reason): "versions disagree with \(address?.description ?? "it"): \(reason)"
    case .joinFailing(_, let reason, let seconds): "join has failed for \(seconds) s, \(reason)"
    case .joinSucceeded(let address): "joined through \(address)"
    }
  }
}

extension Message {
  var summary: String {
    switch self {
    case .ping(let ping): "ping \(ping.sequence) for \(ping.node)"
    case .indirectPing(let request): "indirect ping \(request.sequence) for \(request.node)"
    case .ack(let ack): "ack \(ack.sequence)"
    case .nack(let nack): "nack \(nack.sequence)"
    case .suspect(let claim): "suspect \(claim.node) \(claim.incarnation) from \(claim.from)"
    case .alive(let claim): "alive \(claim.node) \(claim.incarnation)"
    case .dead(let claim): "dead \(claim.node) \(claim.incarnation) from \(claim.from)"
    case .user(let bytes): "user message of \(bytes.count) bytes"
    }
  }
}

extension StreamMessage {
  var summary: String {
    switch self {
    case .ping(let ping): "ping \(ping.sequence) for \(ping.node)"
    case .ack(let ack): "ack \(ack.sequence)"
    case .pushPull(let exchange): "\(exchange.isJoin ? "join" : "push-pull") with \(exchange.states.count) states"
    case .user(let bytes): "user message of \(bytes.count) bytes"
    case .error(let text): "error \(text)"
    }
  }
}
