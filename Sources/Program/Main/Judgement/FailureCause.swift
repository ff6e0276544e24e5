import JSON

/// Formats one error group from `GET /batches/{id}/errors`. A group aggregates the failures that have the same cause.
struct FailureCause {
  /// The coordinator counts at most this many distinct hosts per group.
  private static let maxCountedHosts = 1_000

  private let group: JSONValue

  init(_ group: JSONValue) { self.group = group }

  var count: Int { group["count"]?.int ?? 0 }
  var message: String { group["message"]?.string ?? "" }
  /// The indexes of some tasks in the group.
  var examples: [Int] { group["examples"]?.elements?.compactMap(\.int) ?? [] }
  /// The error code and any HTTP status, such as `http_status 404`.
  var code: String { (group["code"]?.string ?? "") + (group["http_status"]?.int.map { " \($0)" } ?? "") }
  var isOverload: Bool { group["http_status"]?.int.map { $0 == 429 || $0 >= 500 } ?? false }

  /// The affected hosts, such as `shop.example` or `300 hosts (shop.example, …)`.
  var hosts: String? {
    guard let count = group["hosts"]?.int else { return group["host"]?.string }
    let top = group["top_hosts"]?.elements?.first?.string.map { " (\($0), …)" } ?? ""
    return "\(Quantity.count(count))\(count >= Self.maxCountedHosts ? "+" : "") hosts\(top)"
  }

  var nodes: [String] { group["nodes"]?.elements?.compactMap(\.string) ?? [] }
  /// The only node that had these failures, if that node is a likelier cause than the hosts.
  var suspectNode: String? { group["suspect_node"]?.string }

  /// A one-line summary, such as `31 × timeout at shop.example` or `31 × timeout at 9 hosts (shop.example, …), all on
  /// node c`.
  var text: String {
    let node = suspectNode.map { ", all on node \($0)" } ?? ""
    return "\(Quantity.count(count)) × \(code)\(hosts.map { " at \($0)" } ?? "")\(node)"
  }

  /// Returns advice about the `suspectNode`; nil if there is none. After an HTTP error status it does not suggest a
  /// retry, because retrying from another node could circumvent the site's ban.
  ///
  /// - Parameter batch: the batch ID for the suggested `ignareo retry`; nil if the tasks are still being retried.
  func nodeAdvice(retrying batch: String?) -> String? {
    guard let node = suspectNode else { return nil }
    let finding =
      "Only node \(node) had these failures, while other nodes succeeded: \(Quantity.count(count)) × \(code)."
    guard group["http_status"] == nil else {
      return "\(finding) Check its proxy, and whether the hosts permit requests from its address."
    }
    guard let batch else { return "\(finding) Repair or drain that node." }
    let caveat = ["dns", "connect", "tls"].contains(code) ? "" : " POSTs that may have taken effect need --yes."
    return "\(finding) Repair or drain that node, then run `ignareo retry \(batch) --code \(code)`.\(caveat)"
  }

  static func all(in groups: JSONValue?) -> [FailureCause] { (groups?.elements ?? []).map(FailureCause.init) }
}
