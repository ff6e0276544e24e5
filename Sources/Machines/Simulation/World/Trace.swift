import Clockwork

/// The log of a simulation run, plus a digest (hash) of its lines and packet bytes that shows whether two runs were
/// identical.
struct Trace {
  /// Whether `line` has any effect. False for runs with thousands of members.
  let isEnabled: Bool
  private(set) var lines: [String] = []
  /// Starts as the FNV-1a offset basis.
  private(set) var digest: UInt64 = 0xcbf2_9ce4_8422_2325

  /// Selects what is also written to `record`.
  var recordingMode = Scenario.Record.off
  /// The output that is compared verbatim with the expected output in a scenario file.
  private(set) var record: [String] = []

  init(isEnabled: Bool) { self.isEnabled = isEnabled }

  /// Appends a timestamped line to the trace and mixes it into the digest.
  mutating func line(_ time: Instant, _ text: String) {
    guard isEnabled else { return }
    let line = "\(Self.text(time)) \(text)"
    lines.append(line)
    mixIntoDigest(line)
    if recordingMode != .off { record.append(line) }
  }

  /// Appends a line to `record` only, regardless of `recordingMode`.
  mutating func appendToRecord(_ time: Instant, _ text: String) { record.append("\(Self.text(time)) \(text)") }

  private static func text(_ time: Instant) -> String {
    let milliseconds = time.nanoseconds / 1_000_000
    let fraction = String(milliseconds % 1000)
    return "\(milliseconds / 1000).\(String(repeating: "0", count: 3 - fraction.count))\(fraction)s"
  }

  mutating func mixIntoDigest(_ text: String) {
    var text = text
    text.withUTF8 { fold(UnsafeRawBufferPointer($0)) }
  }

  mutating func fold(_ bytes: [UInt8]) { bytes.withUnsafeBytes { fold($0) } }

  /// Mixes bytes into the digest with FNV-1a, eight bytes at a time.
  private mutating func fold(_ bytes: UnsafeRawBufferPointer) {
    var offset = 0
    while offset + 8 <= bytes.count {
      fold(UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self)))
      offset += 8
    }
    while offset < bytes.count {
      fold(UInt64(bytes[offset]))
      offset += 1
    }
  }

  mutating func fold(_ number: UInt64) {
    digest = (digest ^ number) &* 0x100_0000_01b3
    // Multiplication carries only toward the high bits. Without this shift, a number's high bytes would barely affect
    // the digest.
    digest ^= digest >> 32
  }
}
