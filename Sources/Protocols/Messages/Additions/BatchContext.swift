package import JSON

/// A value that one task's result sets for all later tasks of its batch, such as the robots.txt rules of a crawl. The
/// value is too large to repeat in each task, so it is sent as one line at the start of each shard (a group of tasks
/// sent to one node as NDJSON).
package struct BatchContext: Sendable {
  private static let prefix = Array("{\"context\":".utf8)

  package let value: JSONValue
  /// Whether the value contains a `{{$secret.NAME}}` placeholder, for example in the start URL of a crawl.
  package let usesSecrets: Bool

  package init(_ value: JSONValue) {
    self.value = value
    usesSecrets = Secrets.areUsed(in: value.bytes)
  }

  /// Parses a `context` line; returns nil for any other line.
  package init?(line: ArraySlice<UInt8>) {
    guard line.starts(with: Self.prefix), let value = (try? JSONValue.parse(line))?["context"] else { return nil }
    self.init(value.detached)
  }

  /// The NDJSON line for the context, including the trailing newline.
  package var line: [UInt8] { JSONValue.object { $0.member("context", value) }.bytes + [0x0a] }
}
