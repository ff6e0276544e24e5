package import JSON

/// A value that one result has set for all later tasks of its batch, such as the robots.txt rules of a crawl. It is too
/// large to repeat in each task, so it travels as one line before a shard's tasks.
package struct BatchContext: Sendable {
  private static let prefix = Array("{\"context\":".utf8)

  package let value: JSONValue
  /// Whether it has a placeholder, as the start URL of a crawl may.
  package let usesSecrets: Bool

  package init(_ value: JSONValue) { (self.value, usesSecrets) = (value, Secrets.areUsed(in: value.bytes)) }

  /// Nil for any other line.
  package init?(line: ArraySlice<UInt8>) {
    guard line.starts(with: Self.prefix), let value = (try? JSONValue.parse(line))?["context"] else { return nil }
    self.init(value.detached)
  }

  /// With its line break.
  package var line: [UInt8] { JSONValue.object { $0.member("context", value) }.bytes + [0x0a] }
}
