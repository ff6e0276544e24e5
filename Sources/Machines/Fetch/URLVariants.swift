package import JSON
import Messages

/// Recognizes `http` tasks that differ from an earlier one, the model, only in `url` and `id`, as those of a list of
/// URLs do. A reader of tasks then reuses what it has parsed of the model.
///
/// A variant has the model's bytes around two strings without escapes, so it is valid JSON, with the same members.
package struct URLVariants: Sendable {
  /// Slices of a line that matches the model.
  package struct Variant {
    package let id: JSONValue?
    package let url: JSONValue
    /// The indexes of `args` in the line.
    package let args: Range<Int>
    /// The offset of the path in the URL, as returned by `URLVariants.pathStart(of:)`.
    package let pathStart: Int?
  }

  /// The maximum length of a line. It is far below the size limit of a task, so a variant needs no size check.
  private static let lineLimit = 64 << 10

  /// `head`, `middle` and `tail` are the model's text before, between and after its URL and id. Without a model, `head`
  /// Nil if the model has no id.
  /// is empty.
  private var head: [UInt8] = []
  private var middle: [UInt8]?
  private var tail: [UInt8] = []
  private var isIDFirst = false
  /// The number of bytes in `args` before and after the URL.
  private var argsBytesAroundURL = (before: 0, after: 0)
  /// The model's URL from its quote to the first slash of its path; empty if it has no path.
  private var originPrefix: [UInt8] = []
  /// The number of consecutive lines that did not match the model.
  private var misses = 0

  package init() {}

  /// Nil if the task cannot be a model.
  package init?(model task: JSONValue) {
    guard task.bytes.count <= Self.lineLimit, task.isOneLine, !Secrets.areUsed(in: task.bytes),
      let (id, args, url) = Self.parts(of: task)
    else { return nil }
    isIDFirst = id.map { $0.bytes.startIndex < url.bytes.startIndex } ?? false
    let (first, last) = isIDFirst ? (id ?? url, url) : (url, id ?? url)
    head = Array(task.bytes[..<first.bytes.startIndex])
    middle = id == nil ? nil : Array(task.bytes[first.bytes.endIndex..<last.bytes.startIndex])
    tail = Array(task.bytes[last.bytes.endIndex...])
    argsBytesAroundURL = (url.bytes.startIndex - args.bytes.startIndex, args.bytes.endIndex - url.bytes.endIndex)
    if let end = URLDestination(url.bytes)?.endIndex, url.bytes[end...].first == UInt8(ascii: "/") {
      originPrefix = Array(url.bytes[...end])
    }
  }

  /// Returns the model's text with this URL and id. The id is included only if the model has one.
  package func task(url: JSONValue, id: JSONValue) -> [UInt8] {
    var task = head
    task += (isIDFirst ? id : url).bytes
    if let middle { task += middle + (isIDFirst ? url : id).bytes }
    return task + tail
  }

  /// The offset of the path in the URL; nil unless everything before the path is the same as in the model.
  package func pathStart(of url: JSONValue) -> Int? {
    // Subtract the prefix's opening quote and its final slash.
    !originPrefix.isEmpty && url.bytes.hasPrefix(originPrefix) ? originPrefix.count - 2 : nil
  }

  package mutating func match(_ line: ArraySlice<UInt8>) -> Variant? {
    misses += 1
    guard !head.isEmpty, line.count <= Self.lineLimit else { return nil }
    var layout = FixedLayoutReader(line)
    guard layout.skip(head), var url = layout.plainString() else { return nil }
    var id: JSONValue?
    if let middle {
      guard layout.skip(middle), let second = layout.plainString() else { return nil }
      id = isIDFirst ? exchange(&url, with: second) : second
    }
    guard layout.skip(tail), layout.isAtEnd, !Secrets.areUsed(in: url.bytes) else { return nil }
    misses = 0
    return Variant(
      id: id, url: url,
      args: url.bytes.startIndex - argsBytesAroundURL.before..<url.bytes.endIndex + argsBytesAroundURL.after,
      pathStart: pathStart(of: url))
  }

  /// Considers a task that did not match as the new model. A task is examined only after 1, 2, 4… misses in a row, so
  /// inputs without variants cost almost nothing. A single miss never replaces an existing model.
  ///
  /// - Returns: whether the task is the model now.
  package mutating func adopt(_ task: JSONValue) -> Bool {
    guard misses > 1 || head.isEmpty, misses.nonzeroBitCount == 1, var adopted = URLVariants(model: task) else {
      return false
    }
    adopted.misses = misses
    self = adopted
    return true
  }

  /// Returns nil if the task cannot be a model, because something other than its request's target depends on the URL,
  /// or on the time at which the task is read.
  private static func parts(of task: JSONValue) -> (id: JSONValue?, args: JSONValue, url: JSONValue)? {
    var (type, id, args, url): (JSONValue?, JSONValue?, JSONValue?, JSONValue?)
    var isReusable = true
    task.forEachMember { key, value in
      switch TaskField(key) {
      case .task: type = value
      case .args: args = value
      case .id where value.kind == .string && !key.hasEscape: id = value
      case .id, .startAt: isReusable = false
      default: break
      }
    }
    args?.forEachMember { key, value in
      let name = FetchArgument(key)
      if name == .url { url = value } else if name?.traits.contains(.dependsOnURL) != false { isReusable = false }
    }
    guard isReusable, type?.isString("http") == true, let args, let url, url.kind == .string else { return nil }
    return (id, args, url)
  }
}
