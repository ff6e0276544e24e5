import Clockwork
import Glibc
import Synchronization

/// A structured logger that writes one line per event to standard error: the time, the level, the event name and the
/// event's fields.
///
/// The text format is `2026-01-31T12:00:00.000Z info member_joined name=n2 address=127.0.0.1:7947`. The JSON format has
/// the same content as one object. Its values are strings, except that a numeric value is written as a JSON number if
/// the field's name ends in `_s`, `_ms` or `_bytes`.
package struct Log: Sendable {
  package enum Level: Int, Comparable, CaseIterable, Sendable {
    case debug, info, warning, error

    package var name: String { "\(self)" }
    package static func < (left: Level, right: Level) -> Bool { left.rawValue < right.rawValue }
  }

  package enum Format: String, Sendable { case text, json }

  package typealias Fields = KeyValuePairs<String, String>

  private let level: Level
  private let format: Format
  private let process: String?
  private let sink: @Sendable ([UInt8]) -> Void

  /// Creates a logger that discards events below `level`.
  ///
  /// - Parameters:
  ///   - process: a name that distinguishes processes that share a terminal. If given, it is written as the field
  ///     `process` in every line, before the event's own fields.
  ///   - sink: receives each complete line. Defaults to standard error.
  package init(level: Level, format: Format, process: String? = nil, sink: (@Sendable ([UInt8]) -> Void)? = nil) {
    self.level = level
    self.format = format
    self.process = process
    self.sink = sink ?? { StandardError.shared.write($0) }
  }

  /// A logger that discards everything, for tests and other callers that want no log output.
  package static let silent = Log(level: .error, format: .text, sink: { _ in })

  // The fields are evaluated only if the level is enabled.
  package func debug(_ event: StaticString, _ fields: @autoclosure () -> Fields = [:]) { log(.debug, event, fields) }
  package func info(_ event: StaticString, _ fields: @autoclosure () -> Fields = [:]) { log(.info, event, fields) }
  package func warning(_ event: StaticString, _ fields: @autoclosure () -> Fields = [:]) {
    log(.warning, event, fields)
  }
  package func error(_ event: StaticString, _ fields: @autoclosure () -> Fields = [:]) { log(.error, event, fields) }

  /// Logs output forwarded from a worker, which is a child process that runs a user's program. The line is labeled
  /// `info`, but is written even if the configured level is `warning`. A user sets that level to quiet this process,
  /// not to hide their own program's output. Only the level `error` suppresses the line.
  package func relay(_ event: StaticString, _ fields: @autoclosure () -> Fields = [:]) {
    if level <= .warning { log(.info, event, fields, isRelayed: true) }
  }

  private func log(_ level: Level, _ event: StaticString, _ fields: () -> Fields, isRelayed: Bool = false) {
    guard isRelayed || level >= self.level else { return }
    let time = WallClock.now.rfc3339
    let processField = process.map { [(key: "process", value: $0)] } ?? []
    let fields = processField + fields().map { (key: $0.key, value: $0.value) }
    switch format {
    case .text:
      let formattedFields = fields.map {
        " \($0.key)=\(Self.needsNoQuoting($0.value) ? $0.value : Self.quoted($0.value))"
      }.joined()
      sink(Array("\(time) \(level.name) \(event)\(formattedFields)\n".utf8))
    case .json:
      let members = fields.map { ",\(Self.quoted($0.key)):\(Self.jsonValue($0.value, of: $0.key))" }.joined()
      sink(Array("{\"time\":\"\(time)\",\"level\":\"\(level.name)\",\"event\":\"\(event)\"\(members)}\n".utf8))
    }
  }

  /// Returns the JSON value of a field: a number if `key` ends in `_s`, `_ms` or `_bytes` and `text` is numeric,
  /// otherwise a string.
  private static func jsonValue(_ text: String, of key: String) -> String {
    ["_s", "_ms", "_bytes"].contains { key.hasSuffix($0) } && isNumber(text) ? text : quoted(text)
  }

  /// Returns whether `text` is a JSON number without a sign or an exponent.
  private static func isNumber(_ text: String) -> Bool {
    let parts = text.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count <= 2, parts.allSatisfy({ !$0.isEmpty && $0.utf8.allSatisfy { (0x30...0x39).contains($0) } })
    else { return false }
    return parts[0] == "0" || !parts[0].hasPrefix("0")
  }

  private static func needsNoQuoting(_ text: String) -> Bool {
    !text.isEmpty && text.unicodeScalars.allSatisfy { $0 != " " && $0 != "\"" && !$0.isTerminalControl }
  }

  /// Returns `text` as a JSON string. The escaping also prevents log injection through line breaks in a value.
  private static func quoted(_ text: String) -> String {
    var result = "\""
    for scalar in text.unicodeScalars {
      switch scalar {
      case "\"", "\\": result += "\\\(scalar)"
      case "\n": result += "\\n"
      case _ where scalar.isTerminalControl:
        let digits = String(scalar.value, radix: 16)
        result += "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
      default: result.unicodeScalars.append(scalar)
      }
    }
    return result + "\""
  }
}
