package import JSON

/// A compact task line in a shard (a group of tasks sent to one node as NDJSON). The task equals the shard's most
/// recent template line except for its `args.url` and its `id`. This example has a template and two variants:
///
///     {"template":{"task":"http","id":"http://a/1","args":{"url":"http://a/1","want":["status"]}}}
///     [7,1,"http://a/2"]
///     [8,1,"http://a/3","third"]
///
/// A variant lists the task's index in its batch, the attempt number, the URL and optionally the ID.
package struct ShardVariant {
  private static let templateStart = Array(#"{"template":"#.utf8)

  package let index: UInt32
  package let attempt: UInt16
  /// The task's URL: an ASCII string without escapes.
  package let url: JSONValue
  /// The task's ID: an ASCII string without escapes. If it is nil and the template has an ID, the URL serves as the ID.
  package let id: JSONValue?

  package init(index: UInt32, attempt: UInt16, url: JSONValue, id: JSONValue?) {
    self.index = index
    self.attempt = attempt
    self.url = url
    self.id = id?.isIdentical(to: url) == true ? nil : id
  }

  /// Parses a line. Returns nil unless it has exactly the layout that `write` produces.
  package init?(_ line: ArraySlice<UInt8>) {
    var layout = FixedLayoutReader(line)
    guard layout.skip("["), let index = layout.nonNegativeInteger().flatMap(UInt32.init(exactly:)), layout.skip(","),
      let attempt = layout.nonNegativeInteger().flatMap(UInt16.init(exactly:)), layout.skip(","),
      let url = layout.plainString()
    else { return nil }
    let hasID = layout.skip(",")
    let id = hasID ? layout.plainString() : nil
    guard hasID == (id != nil), layout.skip("]"), layout.isAtEnd else { return nil }
    self.index = index
    self.attempt = max(1, attempt)
    self.url = url
    self.id = id
  }

  package func write(into bytes: inout [UInt8]) {
    var writer = JSONWriter(appendingTo: exchange(&bytes, with: []))
    writer.array {
      $0.int(Int(index))
      $0.int(Int(attempt))
      $0.value(url)
      if let id { $0.value(id) }
    }
    writer.endLine()
    bytes = writer.bytes
  }

  package static func write(template task: ArraySlice<UInt8>, into bytes: inout [UInt8]) {
    bytes += templateStart
    bytes += task
    bytes += "}\n".utf8
  }

  /// Returns the task object of a template line, or nil for any other line.
  package static func template(in line: ArraySlice<UInt8>) -> JSONValue? {
    var layout = FixedLayoutReader(line)
    guard layout.skip(templateStart), let task = layout.value(depthLimit: JSONLimits.depth), layout.skip("}"),
      layout.isAtEnd
    else { return nil }
    return task
  }
}
