import Clockwork
import Cron

func time(_ text: String) -> Timestamp { Timestamp(rfc3339: text.count == 16 ? text + ":00Z" : text)! }

extension Timing {
  static func cron(_ expression: String, in zone: ZoneInfo? = nil) throws -> Timing {
    .cron(try CronExpression(expression), zone)
  }

  func ticks(_ count: Int, after start: String) -> [Tick] {
    Array(sequence(first: tick(after: time(start))) { tick(after: $0.time) }.prefix(count))
  }

  /// The times in UTC, up to their minutes.
  func times(_ count: Int, after start: String) -> [String] {
    ticks(count, after: start).map { String($0.text.prefix(16)) }
  }
}

/// Writes a TZif file of version 2.
func zoneFile(first: Int32 = 0, _ transitions: [(time: String, offset: Int32)] = [], rule: String, leapSeconds: Int = 0)
  -> [UInt8]
{
  func bytes(_ value: some FixedWidthInteger) -> [UInt8] { withUnsafeBytes(of: value.bigEndian) { Array($0) } }
  func header(_ counts: [Int]) -> [UInt8] {
    Array("TZif2".utf8) + [UInt8](repeating: 0, count: 15) + counts.flatMap { bytes(Int32($0)) }
  }
  var file = header([0, 0, 0, 0, 1, 1]) + [UInt8](repeating: 0, count: 7)
  file += header([0, 0, leapSeconds, transitions.count, transitions.count + 1, 1])
  file += transitions.flatMap { bytes(time($0.time).milliseconds / 1_000) }
  file += transitions.indices.map { UInt8($0 + 1) }
  file += ([first] + transitions.map(\.offset)).flatMap { bytes($0) + [0, 0] }
  file += [UInt8](repeating: 0, count: 1 + 12 * leapSeconds)
  return file + "\n\(rule)\n".utf8
}

func zone(_ rule: String) -> ZoneInfo? { ZoneInfo(name: "Z", file: zoneFile(rule: rule)) }
