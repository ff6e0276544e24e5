import JSON

/// An error group of the API, in words.
struct FailureCause {
  /// The coordinator stops counting a group's hosts here.
  private static let mostHosts = 1_000

  private let group: JSONValue

  init(_ group: JSONValue) { self.group = group }

  var count: Int { group["count"]?.int ?? 0 }
  var message: String { group["message"]?.string ?? "" }
  var examples: [Int] { group["examples"]?.elements?.compactMap(\.int) ?? [] }
  /// `http_status 404`
  var code: String { (group["code"]?.string ?? "") + (group["http_status"]?.int.map { " \($0)" } ?? "") }
  var isOverload: Bool { group["http_status"]?.int.map { $0 == 429 || $0 >= 500 } ?? false }

  /// `shop.example`, or `300 hosts (shop.example, …)`
  var hosts: String? {
    guard let count = group["hosts"]?.int else { return group["host"]?.string }
    let top = group["top_hosts"]?.elements?.first?.string.map { " (\($0), …)" } ?? ""
    return "\(Quantity.count(count))\(count >= Self.mostHosts ? "+" : "") hosts\(top)"
  }

  var nodes: [String] { group["nodes"]?.elements?.compactMap(\.string) ?? [] }
  /// The one node with these failures, if it is a likelier cause than the hosts.
  var suspectNode: String? { group["suspect_node"]?.string }

  /// `31 × timeout at shop.example`, or `31 × timeout at 9 hosts (shop.example, …), all on node c`
  var text: String {
    let node = suspectNode.map { ", all on node \($0)" } ?? ""
    return "\(Quantity.count(count)) × \(code)\(hosts.map { " at \($0)" } ?? "")\(node)"
  }

  /// What to do about a `suspectNode`. A retry after a status could evade a ban, so it is not advised.
  ///
  /// - Parameter batch: nil if the tasks are still being retried.
  func nodeAdvice(retrying batch: String?) -> String? {
    guard let node = suspectNode else { return nil }
    let finding =
      "Only node \(node) had these failures, while other nodes succeeded: \(Quantity.count(count)) × \(code)."
    guard group["http_status"] == nil else {
      return "\(finding) Check its proxy, and whether the hosts permit requests from its address."
    }
    guard let batch else { return "\(finding) Repair or drain that node." }
    let caveat = ["dns", "connect", "tls"].contains(code) ? "" : " That also resends POSTs that may have taken effect."
    return "\(finding) Repair or drain that node, then run `ignareo retry \(batch) --code \(code)`.\(caveat)"
  }

  static func all(in groups: JSONValue?) -> [FailureCause] { (groups?.elements ?? []).map(FailureCause.init) }
}
