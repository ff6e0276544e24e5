package import JSON

/// A task of a shard that equals the shard's latest template except for its `args.url` and its `id`:
///
///     {"template":{"task":"http","id":"http://a/1","args":{"url":"http://a/1","want":["status"]}}}
///     [7,1,"http://a/2"]
///     [8,1,"http://a/3","third"]
///
/// The numbers are those of `ShardTask`. Neither line has an `index`, so an older node refuses the shard and fails
/// no task.
package struct ShardVariant {
  private static let templateStart = Array(#"{"template":"#.utf8)

  package let index: UInt32
  package let attempt: UInt16
  /// Both are strings of ASCII without escapes. If the template has an id and this is nil, the URL is the id.
  package let url: JSONValue
  package let id: JSONValue?

  package init(index: UInt32, attempt: UInt16, url: JSONValue, id: JSONValue?) {
    (self.index, self.attempt, self.url) = (index, attempt, url)
    self.id = id?.isIdentical(to: url) == true ? nil : id
  }

  /// Nil unless the line is spelled as `write` does it.
  package init?(_ line: ArraySlice<UInt8>) {
    var layout = JSONLayout(line)
    guard layout.skip("["), let index = layout.count().flatMap(UInt32.init(exactly:)), layout.skip(","),
      let attempt = layout.count().flatMap(UInt16.init(exactly:)), layout.skip(","), let url = layout.plainString()
    else { return nil }
    let hasID = layout.skip(",")
    let id = hasID ? layout.plainString() : nil
    guard hasID == (id != nil), layout.skip("]"), layout.isAtEnd else { return nil }
    (self.index, self.attempt, self.url, self.id) = (index, max(1, attempt), url, id)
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

  /// Nil for any other line.
  package static func template(in line: ArraySlice<UInt8>) -> JSONValue? {
    var layout = JSONLayout(line)
    guard layout.skip(templateStart), let task = layout.value(depthLimit: JSONLimits.depth), layout.skip("}"),
      layout.isAtEnd
    else { return nil }
    return task
  }
}
