package import Clockwork
package import JSON
import Messages

/// The code, host and HTTP status of an error, without its message. Errors are counted across all batches by this key.
package struct ErrorSource: Hashable, Sendable {
  package let code: String
  package let host: String?
  /// The status of the server's response, if there was one.
  package let httpStatus: Int?

  package init(code: String, host: String? = nil, httpStatus: Int? = nil) {
    self.code = code
    self.host = host
    self.httpStatus = httpStatus
  }

  /// - Parameter error: the error object of a result or an attempt.
  package init(_ error: JSONValue) {
    let message = error["message"]?.string ?? ""
    code = error["code"]?.string ?? ""
    let url = error["http"]?["url"]?.string ?? Self.failedEndpoint(in: message) ?? ErrorGroups.url(in: message)
    host = url.flatMap { URLDestination($0)?.name }
    httpStatus = error["http"]?["status"]?.int
  }

  /// Extracts the endpoint that failed from an error message, as a URL. The HTTP client begins its messages with that
  /// `host:port`, which after a redirect differs from the task's URL. If a proxy was unreachable, returns the proxy.
  private static func failedEndpoint(in message: String) -> String? {
    let words = message.split(separator: " ", maxSplits: 6)
    // Matches "HOST:PORT through the proxy PROXY:PORT connect: …", or the same with "resolve".
    let isProxy =
      words.count > 5 && words[1...3] == ["through", "the", "proxy"] && ["connect:", "resolve"].contains(words[5])
    guard let word = isProxy ? words[4] : words.first else { return nil }
    let parts = word.split(separator: ":")
    return parts.count >= 2 && UInt16(parts[parts.count - 1]) != nil && !word.contains("/") ? "http://\(word)" : nil
  }

  package var withoutHost: ErrorSource { ErrorSource(code: code, httpStatus: httpStatus) }
}

/// Groups and counts a batch's failures as they arrive, so that they can be listed without reading the results.
///
/// The failures in a group have the same code, host, HTTP status and message, ignoring numbers, host names and URLs in
/// the message. Once the same error occurs on more than three hosts, its groups merge into one.
package struct ErrorGroups: Sendable, Equatable {
  package struct Group: Sendable, Equatable {
    package let code: String
    /// Nil if the errors name no host, or if `spread` is set.
    package fileprivate(set) var host: String?
    /// Set if the group spans many hosts.
    package fileprivate(set) var spread: HostSpread?
    package let httpStatus: Int?
    /// The message of the group's first failure.
    package let message: String
    package fileprivate(set) var count: Int
    package fileprivate(set) var firstAt: Timestamp
    package fileprivate(set) var lastAt: Timestamp
    /// The first few nodes that reported the error.
    package fileprivate(set) var nodes: [String]
    /// Indexes of the first few tasks.
    package fileprivate(set) var examples: [Int]

    /// Merges the failures of `other` into this group.
    fileprivate mutating func absorb(_ other: Group) {
      count += other.count
      firstAt = min(firstAt, other.firstAt)
      lastAt = max(lastAt, other.lastAt)
      for index in other.examples where examples.count < maxExamples && !examples.contains(index) {
        examples.append(index)
      }
      for node in other.nodes where nodes.count < maxNodes && !nodes.contains(node) { nodes.append(node) }
      if let host = other.host { spread?.add(host, times: other.count) }
    }

    /// Writes the JSON members that describe the error, its hosts and its count.
    package func writeCause(into object: inout JSONWriter) {
      object.member("count", count)
      object.member("code", code)
      object.member("host", ifPresent: host)
      spread?.write(into: &object)
      object.member("http_status", ifPresent: httpStatus)
    }
  }

  /// The identity of a group. `pattern` is the message with its variable parts replaced by placeholders.
  private struct Kind: Hashable {
    let source: ErrorSource
    let pattern: [UInt8]
    /// Whether this identifies a merged group, which covers all hosts.
    var spansHosts = false

    /// The identity of the merged group for all hosts. It ignores the message of an HTTP error, because each site words
    /// its error pages differently.
    var acrossHosts: Kind {
      Kind(source: source.withoutHost, pattern: source.httpStatus == nil ? pattern : [], spansHosts: true)
    }
  }

  private static let maxGroups = 200
  private static let maxSeparateHosts = 3
  private static let maxExamples = 3
  private static let maxNodes = 10
  /// Messages are truncated to this many bytes before they are stored and compared.
  private static let maxMessageBytes = 300

  package private(set) var groups: [Group] = []
  /// The number of failures that are not in any group.
  package private(set) var ungroupedCount = 0
  package private(set) var count = 0
  /// The identity and inherited weight of each of `groups`; emptied by `seal()`.
  ///
  /// When the list is full, a new group replaces the one with the lowest weight and inherits that weight (the
  /// Space-Saving algorithm). A frequent failure thus gets a group even if it begins late.
  private var slots: [(kind: Kind, inherited: Int)] = []
  /// The index in `groups` of each identity.
  private var indexes: [Kind: Int] = [:]

  package init() {}

  package var largest: Group? { groups.max { $0.count < $1.count } }

  /// Counts a failure of the task `index` in its group, and returns the error's source.
  ///
  /// - Parameter error: the error object of a result or an attempt.
  @discardableResult
  package mutating func add(_ error: JSONValue, of index: Int, on node: String?, at time: Timestamp) -> ErrorSource {
    let message = Self.truncated(error["message"]?.string ?? "")
    let source = ErrorSource(error)
    let kind = Kind(source: source, pattern: Self.pattern(message, host: source.host))
    let single = Group(
      code: source.code, host: source.host, httpStatus: source.httpStatus, message: message, count: 1, firstAt: time,
      lastAt: time, nodes: node.map { [$0] } ?? [], examples: [index])
    count += 1
    if let existing = indexes[kind] ?? indexes[kind.acrossHosts] ?? mergeHosts(for: kind) {
      groups[existing].absorb(single)
    } else {
      insert(single, as: kind)
    }
    return source
  }

  /// Frees the state that is needed only for counting. Call this once no more failures will be added.
  package mutating func seal() {
    slots = []
    indexes = [:]
    for index in groups.indices { groups[index].spread?.seal() }
  }

  /// Adds the error of a result line, if the line has one.
  ///
  /// - Parameters:
  ///   - created: when the result's batch was created.
  ///   - example: the number to record instead of the task's index, if the results come from several batches.
  package mutating func add(result line: JSONValue, of created: Timestamp, as example: Int? = nil) {
    guard let error = line["error"], let index = line["index"]?.int else { return }
    let start = TaskResult.startOffset(arrival: line["arrival_ms"], queued: line["queued_ms"])
    let span = (start ?? 0) + (line["duration_ms"]?.double ?? 0)
    let time = Timestamp(milliseconds: created.milliseconds + Int64(max(0, min(span, 1e15))))
    add(error, of: example ?? index, on: line["node"]?.string, at: time)
  }

  /// Counts a failure without examining or grouping it.
  package mutating func addUngrouped() {
    ungroupedCount += 1
    count += 1
  }

  /// Adds a new group. If the list is full, the group replaces the one with the lowest weight (see `slots`).
  private mutating func insert(_ group: Group, as kind: Kind) {
    func weight(_ index: Int) -> Int { groups[index].count + slots[index].inherited }
    // The counts differ only after sealing or decoding, when no more groups can be added.
    if groups.count < Self.maxGroups, slots.count == groups.count {
      indexes[kind] = groups.count
      groups.append(group)
      slots.append((kind, 0))
    } else if let lightest = slots.indices.min(by: { weight($0) < weight($1) }) {
      ungroupedCount += groups[lightest].count
      indexes[slots[lightest].kind] = nil
      indexes[kind] = lightest
      slots[lightest] = (kind, weight(lightest))
      groups[lightest] = group
    } else {
      ungroupedCount += 1
    }
  }

  /// If `kind` takes an error over the limit of separate hosts, merges that error's groups and returns the index of the
  /// merged group. Otherwise returns nil.
  private mutating func mergeHosts(for kind: Kind) -> Int? {
    guard let host = kind.source.host else { return nil }
    let mergedKind = kind.acrossHosts
    let members = slots.indices.filter { slots[$0].kind.acrossHosts == mergedKind }
    guard Set(members.compactMap { groups[$0].host } + [host]).count > Self.maxSeparateHosts else { return nil }
    let first = members[0]
    var merged = groups[first]
    merged.host = nil
    merged.spread = HostSpread()
    merged.count = 0
    for index in members { merged.absorb(groups[index]) }
    groups[first] = merged
    slots[first].kind = mergedKind
    for index in members.dropFirst().reversed() {
      groups.remove(at: index)
      slots.remove(at: index)
    }
    indexes = Dictionary(uniqueKeysWithValues: slots.enumerated().map { ($1.kind, $0) })
    return first
  }

  private static func truncated(_ message: String) -> String {
    guard message.utf8.count > maxMessageBytes else { return message }
    return String(decoding: message.utf8.prefix(maxMessageBytes), as: UTF8.self) + "…"
  }

  fileprivate static func url(in message: String) -> String? {
    guard let start = message.firstRange(of: "://")?.lowerBound else { return nil }
    let scheme = message[..<start].reversed().prefix { $0.isLetter }
    return String(message[message.index(start, offsetBy: -scheme.count)...].prefix { $0 != " " && $0 != ")" })
  }

  /// Normalizes a message for comparison. A word that contains a digit becomes `#`, and a run of URLs, host names and
  /// addresses becomes `/`.
  private static func pattern(_ message: String, host: String?) -> [UInt8] {
    var pattern: [UInt8] = []
    for word in message.utf8.split(separator: 0x20) {
      let isHost = host.map {
        word.starts(with: $0.utf8) && [nil, UInt8(ascii: ":")].contains(word.dropFirst($0.utf8.count).first)
      }
      let isDotted = host != nil && word.dropLast().contains(UInt8(ascii: "."))
      if isHost == true || isDotted || word.contains(UInt8(ascii: "/")) {
        if pattern.last != UInt8(ascii: "/") { pattern.append(UInt8(ascii: "/")) }
        continue
      }
      pattern.append(0x20)
      // Where the current run of letters and digits begins in `pattern`. A digit replaces the whole run with `#`.
      var start = pattern.count
      var hasDigit = false
      for byte in word {
        let isDigit = (0x30...0x39).contains(byte)
        let isLetter = (0x41...0x5a).contains(byte & 0xdf) || byte >= 0x80
        if !isDigit, !isLetter {
          pattern.append(byte)
          start = pattern.count
          hasDigit = false
        } else if !hasDigit {
          hasDigit = isDigit
          if isDigit { pattern.replaceSubrange(start..., with: [UInt8(ascii: "#")]) } else { pattern.append(byte) }
        }
      }
    }
    return pattern
  }
}

// MARK: Journal encoding

extension ErrorGroups {
  /// Decodes the groups that `write(into:)` encoded.
  ///
  /// - Parameter ungroupedCount: the number of failures that are not in any group.
  package init(_ json: JSONValue, ungroupedCount: Int) {
    self.ungroupedCount = max(0, ungroupedCount)
    for group in (json.elements ?? []).prefix(Self.maxGroups) {
      let message = group["message"]?.string ?? ""
      groups.append(
        Group(
          code: group["code"]?.string ?? "", host: group["host"]?.string, spread: HostSpread(ofGroup: group),
          httpStatus: group["http_status"]?.int,
          message: message, count: max(1, group["count"]?.int ?? 1),
          firstAt: Timestamp(milliseconds: Int64(group["first_ms"]?.int ?? 0)),
          lastAt: Timestamp(milliseconds: Int64(group["last_ms"]?.int ?? 0)),
          nodes: group["nodes"]?.elements?.compactMap(\.string) ?? [],
          examples: group["examples"]?.elements?.compactMap(\.int) ?? []))
    }
    count = groups.reduce(self.ungroupedCount) { $0 + $1.count }
  }

  package func write(into array: inout JSONWriter) {
    for group in groups {
      array.object {
        group.writeCause(into: &$0)
        $0.member("message", group.message)
        $0.member("first_ms", group.firstAt.milliseconds)
        $0.member("last_ms", group.lastAt.milliseconds)
        $0.member("nodes", group.nodes)
        $0.array("examples") { examples in for index in group.examples { examples.int(index) } }
      }
    }
  }

  package static func == (left: ErrorGroups, right: ErrorGroups) -> Bool {
    left.groups == right.groups && left.ungroupedCount == right.ungroupedCount
  }
}
