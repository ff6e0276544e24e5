package import Clockwork
package import JSON
import Messages

/// What failed where, without the words: of all batches together it is counted by this.
package struct ErrorSource: Hashable, Sendable {
  package let code: String
  package let host: String?
  /// What the server answered, where one did.
  package let httpStatus: Int?

  package init(code: String, host: String? = nil, httpStatus: Int? = nil) {
    (self.code, self.host, self.httpStatus) = (code, host, httpStatus)
  }

  /// - Parameter error: the error object of a result or an attempt.
  package init(_ error: JSONValue) {
    let message = error["message"]?.string ?? ""
    code = error["code"]?.string ?? ""
    host = (error["http"]?["url"]?.string ?? ErrorGroups.url(in: message)).flatMap(FirstURL.host(ofURL:))
    httpStatus = error["http"]?["status"]?.int
  }
}

/// A batch's failures, alike ones together: counted as they come, so that whoever asks what broke reads no results.
///
/// Alike are those with one code, host, answered status and message, its numbers, identifiers and addresses left out.
package struct ErrorGroups: Sendable, Equatable {
  package struct Group: Sendable, Equatable {
    package let code: String
    package let host: String?
    /// What the server answered, where one did.
    package let httpStatus: Int?
    /// The first one's.
    package let message: String
    package fileprivate(set) var count: Int
    package let firstAt: Timestamp
    package fileprivate(set) var lastAt: Timestamp
    /// The first few that gave it.
    package fileprivate(set) var nodes: [String]
    /// Indexes of the first few tasks.
    package fileprivate(set) var examples: [Int]
  }

  private struct Kind: Hashable {
    let source: ErrorSource
    let pattern: [UInt8]
  }

  private static let mostGroups = 200
  private static let mostExamples = 3
  private static let mostNodes = 10
  /// Of a message, what is kept and compared.
  private static let messageBytes = 300

  package private(set) var groups: [Group] = []
  /// Failures beyond the groups.
  package private(set) var others = 0
  private var places: [Kind: Int] = [:]

  package init() {}

  package private(set) var count = 0

  /// - Parameter error: the error object of a result.
  @discardableResult
  package mutating func add(
    _ error: JSONValue, of index: Int, on node: String?, at time: Timestamp
  ) -> ErrorSource {
    let message = Self.cut(error["message"]?.string ?? "")
    let source = ErrorSource(error)
    let kind = Kind(source: source, pattern: Self.pattern(message))
    guard let place = places[kind] else {
      begin(kind, message, index, node, time)
      return source
    }
    count += 1
    groups[place].count += 1
    groups[place].lastAt = max(groups[place].lastAt, time)
    if groups[place].examples.count < Self.mostExamples { groups[place].examples.append(index) }
    if let node, groups[place].nodes.count < Self.mostNodes, !groups[place].nodes.contains(node) {
      groups[place].nodes.append(node)
    }
    return source
  }

  /// Adds a result's line, if it has an error.
  ///
  /// - Parameter created: when its batch was.
  package mutating func add(result line: JSONValue, of created: Timestamp) {
    guard let error = line["error"], let index = line["index"]?.int else { return }
    let span = (line["queued_ms"]?.double ?? 0) + (line["duration_ms"]?.double ?? 0)
    let time = Timestamp(milliseconds: created.milliseconds + Int64(max(0, min(span, 1e15))))
    add(error, of: index, on: line["node"]?.string, at: time)
  }

  /// One that nobody looks at any more.
  package mutating func addOther() {
    others += 1
    count += 1
  }

  private mutating func begin(_ kind: Kind, _ message: String, _ index: Int, _ node: String?, _ time: Timestamp) {
    guard groups.count < Self.mostGroups else { return addOther() }
    count += 1
    places[kind] = groups.count
    groups.append(
      Group(
        code: kind.source.code, host: kind.source.host, httpStatus: kind.source.httpStatus, message: message, count: 1,
        firstAt: time,
        lastAt: time, nodes: node.map { [$0] } ?? [], examples: [index]))
  }

  private static func cut(_ message: String) -> String {
    guard message.utf8.count > messageBytes else { return message }
    return String(decoding: message.utf8.prefix(messageBytes), as: UTF8.self) + "…"
  }

  fileprivate static func url(in message: String) -> String? {
    guard let start = message.firstRange(of: "://")?.lowerBound else { return nil }
    let scheme = message[..<start].reversed().prefix { $0.isLetter }
    return String(message[message.index(start, offsetBy: -scheme.count)...])
  }

  /// Words with a digit become one sign, and addresses, which go on to the next blank, another.
  private static func pattern(_ message: String) -> [UInt8] {
    var pattern: [UInt8] = []
    for word in message.utf8.split(separator: 0x20) {
      if !pattern.isEmpty { pattern.append(0x20) }
      guard !word.contains(UInt8(ascii: "/")) else {
        pattern.append(UInt8(ascii: "/"))
        continue
      }
      var start = pattern.count
      var hasDigit = false
      for byte in word {
        let isDigit = (0x30...0x39).contains(byte)
        let isLetter = (0x41...0x5a).contains(byte & 0xdf) || byte >= 0x80
        if !isDigit, !isLetter {
          pattern.append(byte)
          (start, hasDigit) = (pattern.count, false)
        } else if !hasDigit {
          hasDigit = isDigit
          if isDigit { pattern.replaceSubrange(start..., with: [UInt8(ascii: "#")]) } else { pattern.append(byte) }
        }
      }
    }
    return pattern
  }
}

// MARK: As the journal keeps them

extension ErrorGroups {
  package init(_ json: JSONValue, others: Int) {
    self.others = max(0, others)
    for group in (json.elements ?? []).prefix(Self.mostGroups) {
      let message = group["message"]?.string ?? ""
      groups.append(
        Group(
          code: group["code"]?.string ?? "", host: group["host"]?.string, httpStatus: group["http_status"]?.int,
          message: message, count: max(1, group["count"]?.int ?? 1),
          firstAt: Timestamp(milliseconds: Int64(group["first_ms"]?.int ?? 0)),
          lastAt: Timestamp(milliseconds: Int64(group["last_ms"]?.int ?? 0)),
          nodes: group["nodes"]?.elements?.compactMap(\.string) ?? [],
          examples: group["examples"]?.elements?.compactMap(\.int) ?? []))
    }
    count = groups.reduce(self.others) { $0 + $1.count }
  }

  package func write(into array: inout JSONWriter) {
    for group in groups {
      array.object {
        $0.member("code", group.code)
        $0.member("host", ifPresent: group.host)
        $0.member("http_status", ifPresent: group.httpStatus)
        $0.member("message", group.message)
        $0.member("count", group.count)
        $0.member("first_ms", group.firstAt.milliseconds)
        $0.member("last_ms", group.lastAt.milliseconds)
        $0.member("nodes", group.nodes)
        $0.array("examples") { examples in for index in group.examples { examples.int(index) } }
      }
    }
  }

  package static func == (left: ErrorGroups, right: ErrorGroups) -> Bool {
    left.groups == right.groups && left.others == right.others
  }
}
