package import JSON

/// Counts a batch's results by the HTTP status of their response, for both successful and failed tasks.
///
/// An `http` task writes the status at the start of its result value. Only that prefix is read, so the cost does not
/// depend on the size of the body.
package struct ResponseCounts: Equatable, Sendable {
  private static let statusKey = Array(#"{"status":"#.utf8)
  private static let urlKey = Array(#","url":"#.utf8)
  /// The prefixes of the result values that `setupCount` counts.
  private static let setupPrefixes = ["robots", "sitemap", "moved", "skipped", "probe"].map {
    Array(#"{"crawl":"\#($0)""#.utf8)
  }
  private static let valueKey = Array(#","status":"ok","value":"#.utf8)
  /// Bounds the number of entries.
  private static let validStatuses = 100...999

  private var byStatus: [Int: Int] = [:]
  /// The number of a crawl's successful tasks that fetched robots.txt or a sitemap, or made no request.
  private var setupCount = 0

  package init() {}

  /// - Parameter document: a JSON object with the members that `write(into:)` produces.
  package init(in document: JSONValue) {
    document["http_statuses"]?.forEachMember { status, count in
      if let status = Int(status.string), Self.validStatuses ~= status { byStatus[status] = count.int }
    }
    setupCount = document["setup_results"]?.int ?? 0
  }

  package mutating func add(_ outcome: TaskEnd) {
    switch outcome.detail {
    case .value(let value): add(value: value)
    case .error(let error): add(error: JSONValue(trusted: error))
    case .none, .failure: break
    }
  }

  package mutating func add(_ result: JournalRecord.ResultRecord) {
    if result.status == .ok {
      guard let key = result.line.firstMatch(of: Self.valueKey) else { return }
      add(value: result.line[(key + Self.valueKey.count)...])
    } else if let error = (try? JSONValue.parse(result.line))?["error"] {
      add(error: error)
    }
  }

  /// Counts a successful result. An HTTP response starts like `{"status":200,"url":`, with a three-digit status.
  private mutating func add(value: ArraySlice<UInt8>) {
    guard value.first == UInt8(ascii: "{") else { return }
    guard value.hasPrefix(Self.statusKey) else {
      if Self.setupPrefixes.contains(where: value.hasPrefix) { setupCount += 1 }
      return
    }
    let remainder = value.dropFirst(Self.statusKey.count)
    guard remainder.dropFirst(3).hasPrefix(Self.urlKey) else { return }
    add(status: Int(String(decoding: remainder.prefix(3), as: UTF8.self)))
  }

  private mutating func add(error: JSONValue) { add(status: error["http"]?["status"]?.int) }

  private mutating func add(status: Int?) {
    if let status, Self.validStatuses ~= status { byStatus[status, default: 0] += 1 }
  }

  /// Writes the members `http_statuses` and `setup_results`, omitting each if it is empty or zero.
  package func write(into document: inout JSONWriter) {
    if setupCount > 0 { document.member("setup_results", setupCount) }
    guard !byStatus.isEmpty else { return }
    document.object("http_statuses") { object in
      for (status, count) in byStatus.sorted(by: { $0.key < $1.key }) { object.member(String(status), count) }
    }
  }
}
