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

  /// `31 × timeout at shop.example`
  var text: String { "\(Quantity.count(count)) × \(code)\(hosts.map { " at \($0)" } ?? "")" }

  static func all(in groups: JSONValue?) -> [FailureCause] { (groups?.elements ?? []).map(FailureCause.init) }
}
