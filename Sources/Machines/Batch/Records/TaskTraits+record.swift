import Clockwork
import Messages

/// The journal encoding of `TaskTraits`, the scheduling properties that a group of tasks shares.
///
/// The original format had only the type, priority, rate limit key and limit. Newer fields follow those, and each is
/// present only if its flag is set. The start time has no flag, and is present if the record has bytes left.
extension TaskTraits {
  private struct Flags: OptionSet {
    let rawValue: UInt8

    static let key = Flags(rawValue: 1)
    static let rate = Flags(rawValue: 2)
    static let concurrency = Flags(rawValue: 4)
    /// A 32-bit hash of host and port. This field is read from old journals, but never written.
    static let hostNumber = Flags(rawValue: 8)
    /// The delay and the deadline.
    static let times = Flags(rawValue: 16)
    static let tags = Flags(rawValue: 32)
    static let host = Flags(rawValue: 64)
    /// The limit is adaptive (`TaskLimit.isAuto`), and the record has its outage timeout.
    static let auto = Flags(rawValue: 128)
  }

  init(_ reader: inout RecordReader) {
    let type = reader.text()
    let priority = Int8(bitPattern: reader.uint8())
    let flags = Flags(rawValue: reader.uint8())
    let key = flags.contains(.key) ? TaskKey(hash: reader.uint64()) : nil
    let rate = flags.contains(.rate) ? Self.validRate(Double(bitPattern: reader.uint64())) : nil
    let concurrency = flags.contains(.concurrency) ? Int(reader.uint32()) : nil
    var host =
      flags.contains(.hostNumber) ? HostAddress(key: TaskKey(hash: TaskKey.mix(UInt64(reader.uint32()))), port: 0) : nil
    let (delay, deadline) = flags.contains(.times) ? (reader.uint32(), reader.uint32()) : (0, 0)
    var tags = flags.contains(.tags) ? (0..<reader.uint8()).map { _ in NodeTag(&reader) } : []
    // Journal format 1 has tags for the protocol number. No node has them, so their tasks would wait forever.
    tags.removeAll { $0.name.hasPrefix("@messages:") }
    if flags.contains(.host) { host = HostAddress(key: TaskKey(hash: reader.uint64()), port: reader.uint16()) }
    var limit = TaskLimit(ratePerSecond: rate, concurrency: concurrency, isAuto: flags.contains(.auto))
    if limit.isAuto, case let outage = reader.uint32(), outage > 0 { limit.outageTimeout = .milliseconds(outage) }
    let startAt = reader.remaining.isEmpty ? nil : Timestamp(milliseconds: Int64(bitPattern: reader.uint64()))
    self.init(
      NodeConstraint(type: type, tags: tags), priority: Int(priority), key: key,
      limit: limit == TaskLimit() ? nil : limit,
      host: host, delay: delay, deadline: deadline, startAt: startAt)
  }

  func write(into writer: inout RecordWriter) {
    writer.text(constraint.type)
    writer.uint8(UInt8(bitPattern: priority))
    writer.uint8(flags.rawValue)
    if let key { writer.uint64(key.hash) }
    if let rate = limit?.ratePerSecond { writer.uint64(rate.bitPattern) }
    if let concurrency = limit?.concurrency { writer.uint32(UInt32(clamping: concurrency)) }
    if flags.contains(.times) {
      writer.uint32(delay)
      writer.uint32(deadline)
    }
    if flags.contains(.tags) { writer.uint8(UInt8(constraint.tags.count)) }
    for tag in constraint.tags {
      writer.text(tag.name)
      writer.text(tag.value)
    }
    if let host {
      writer.uint64(host.key.hash)
      writer.uint16(host.port)
    }
    if flags.contains(.auto) { writer.uint32(UInt32(limit?.outageTimeout?.inMilliseconds.rounded() ?? 0)) }
    if let startAt { writer.uint64(UInt64(bitPattern: startAt.milliseconds)) }
  }

  /// Clamps a rate to the range that the API accepts, which the scheduler's arithmetic relies on. A rate that is zero,
  /// negative or NaN becomes the lowest rate, which cannot overload a host.
  private static func validRate(_ rate: Double) -> Double {
    rate >= TaskLimit.rateRange.lowerBound ? min(rate, TaskLimit.rateRange.upperBound) : TaskLimit.rateRange.lowerBound
  }

  private var flags: Flags {
    var flags: Flags = []
    if key != nil { flags.insert(.key) }
    if limit?.ratePerSecond != nil { flags.insert(.rate) }
    if limit?.concurrency != nil { flags.insert(.concurrency) }
    if host != nil { flags.insert(.host) }
    if limit?.isAuto == true { flags.insert(.auto) }
    if delay > 0 || deadline > 0 { flags.insert(.times) }
    if !constraint.tags.isEmpty { flags.insert(.tags) }
    return flags
  }
}

extension NodeTag {
  fileprivate init(_ reader: inout RecordReader) { self.init(name: reader.text(), value: reader.text()) }
}
