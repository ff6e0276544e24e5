import Messages

/// What tasks have in common, as a batch's log keeps it. Format 1 had the type, priority, key and limit; what came
/// later stands behind them, each where its flag says so.
extension TaskTraits {
  private struct Flags: OptionSet {
    let rawValue: UInt8

    static let key = Flags(rawValue: 1)
    static let rate = Flags(rawValue: 2)
    static let concurrency = Flags(rawValue: 4)
    static let host = Flags(rawValue: 8)
    static let times = Flags(rawValue: 16)
    static let tags = Flags(rawValue: 32)
  }

  init(_ reader: inout RecordReader) {
    let (type, priority) = (reader.text(), Int8(bitPattern: reader.uint8()))
    let flags = Flags(rawValue: reader.uint8())
    let key = flags.contains(.key) ? TaskKey(hash: reader.uint64()) : nil
    let rate = flags.contains(.rate) ? Double(bitPattern: reader.uint64()) : nil
    let concurrency = flags.contains(.concurrency) ? Int(reader.uint32()) : nil
    let host = flags.contains(.host) ? reader.uint32() : 0
    let (delay, deadline) = flags.contains(.times) ? (reader.uint32(), reader.uint32()) : (0, 0)
    let tags = flags.contains(.tags) ? (0..<reader.uint8()).map { _ in NodeTag(&reader) } : []
    self.init(
      NodeWish(type: type, tags: tags), priority: Int(priority), key: key,
      limit: rate == nil && concurrency == nil ? nil : TaskLimit(ratePerSecond: rate, concurrency: concurrency),
      host: host, delay: delay, deadline: deadline)
  }

  func write(into writer: inout RecordWriter) {
    writer.text(wish.type)
    writer.uint8(UInt8(bitPattern: priority))
    writer.uint8(flags.rawValue)
    if let key { writer.uint64(key.hash) }
    if let rate = limit?.ratePerSecond { writer.uint64(rate.bitPattern) }
    if let concurrency = limit?.concurrency { writer.uint32(UInt32(clamping: concurrency)) }
    if host != 0 { writer.uint32(host) }
    if flags.contains(.times) {
      writer.uint32(delay)
      writer.uint32(deadline)
    }
    guard !wish.tags.isEmpty else { return }
    writer.uint8(UInt8(wish.tags.count))
    for tag in wish.tags {
      writer.text(tag.name)
      writer.text(tag.value)
    }
  }

  private var flags: Flags {
    var flags: Flags = []
    if key != nil { flags.insert(.key) }
    if limit?.ratePerSecond != nil { flags.insert(.rate) }
    if limit?.concurrency != nil { flags.insert(.concurrency) }
    if host != 0 { flags.insert(.host) }
    if delay > 0 || deadline > 0 { flags.insert(.times) }
    if !wish.tags.isEmpty { flags.insert(.tags) }
    return flags
  }
}

extension NodeTag {
  fileprivate init(_ reader: inout RecordReader) { self.init(name: reader.text(), value: reader.text()) }
}
