package import HTTP
import JSON
import Messages

/// The sort order and pagination of a request to `/nodes`, which lists the cluster's members:
/// `?order=trouble&limit=100&after=…`. Without `limit`, all members are returned.
package struct NodesPaging: Equatable, Sendable {
  package enum Order: String, CaseIterable, Sendable {
    case name
    /// Unhealthy members first, by condition: suspect, dead, slow (its event loops lag), draining (finishing its work
    /// before shutdown), alive, left. Within each condition, nodes (the members that run tasks) precede coordinators
    /// and other memberlist peers.
    case trouble
    /// Highest usage first; members that do not report usage come last.
    case cpu, memory
  }

  /// The sort key of a member. The `after` query parameter holds the key of the last member on the previous page, as
  /// `RANK-NAME`. A numeric offset is not used because it would shift as members join and leave.
  struct Cursor: Equatable, Sendable, Comparable {
    /// The value that the requested `Order` sorts by, lowest first. Members of equal rank are sorted by name.
    let rank: Int
    let name: String

    static func < (left: Cursor, right: Cursor) -> Bool {
      left.rank != right.rank ? left.rank < right.rank : NaturalOrder.isBefore(left.name, right.name)
    }
  }

  static let parameters = ["order", "limit", "after"]
  private static let maxLimit = 1_000

  private var order = Order.name
  private var limit: Int?
  private var after: Cursor?

  package static let everything = NodesPaging()

  private init() {}

  package init(_ query: Query) throws(NodesFilterError) {
    if let text = query["order"] {
      guard let order = Order(rawValue: text) else {
        throw NodesFilterError(
          text: "order '\(text)' is not one of \(Order.allCases.map(\.rawValue).joined(separator: ", "))")
      }
      self.order = order
    }
    if let text = query["limit"] {
      guard let limit = Int(text), 1...Self.maxLimit ~= limit else {
        throw NodesFilterError(text: "limit '\(text)' is not an integer from 1 to \(Self.maxLimit)")
      }
      self.limit = limit
    }
    if let text = query["after"] {
      let parts = text.split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
      guard parts.count == 2, let rank = Int(parts[0]) else {
        throw NodesFilterError(text: "after '\(text)' is not the `next` of a page")
      }
      after = Cursor(rank: rank, name: String(parts[1]))
    }
  }

  /// Returns the requested page of `members`, which must be sorted by name.
  func page(of members: [ClusterMember], in report: NodesReport) -> Page {
    guard self != .everything else { return Page(members: members[...], count: nil, next: nil) }
    let sortedMembers = members.map { (cursor: Cursor(rank: rank(of: $0, in: report), name: $0.name), member: $0) }
      .sorted { $0.cursor < $1.cursor }
    let remaining = after.map { after in sortedMembers.drop { $0.cursor <= after } } ?? sortedMembers[...]
    let page = remaining.prefix(limit ?? .max)
    let next = page.count < remaining.count ? page.last.map { "\($0.cursor.rank)-\($0.cursor.name)" } : nil
    return Page(members: page.map(\.member)[...], count: members.count, next: next)
  }

  private func rank(of member: ClusterMember, in report: NodesReport) -> Int {
    // Subtracting from 2^53 reverses the order without negative ranks. A rank must not be negative, because a hyphen
    // separates it from the name in a cursor.
    func descending(_ amount: Int?) -> Int { amount.map { 1 << 53 - $0 } ?? .max }
    return switch order {
    case .name: 0
    case .trouble: troubleRank(of: member, in: report)
    case .cpu: descending(report.resources(of: member).map { Int(($0.cpu * 1_000).rounded()) })
    case .memory: descending(report.resources(of: member)?.memoryBytes)
    }
  }

  /// Returns the rank for `Order.trouble`. An alive member ranks with the slow ones if `NodesReport.problem(of:)`
  /// reports a problem for it.
  private func troubleRank(of member: ClusterMember, in report: NodesReport) -> Int {
    let rank =
      switch report.condition(of: member) {
      case .suspect: 0
      case .dead: 1
      case .slow: 2
      case .draining: 3
      case .alive: report.problem(of: member) == nil ? 4 : 2
      case .left: 5
      }
    // Each condition gets two consecutive ranks: the first for nodes, the second for all other members.
    return rank * 2 + (member.meta.role == .node ? 0 : 1)
  }

  struct Page {
    let members: ArraySlice<ClusterMember>
    /// The number of members that match the request's `NodesFilter`, across all pages; nil if the request uses the
    /// default order and no pagination.
    let count: Int?
    /// The cursor to pass as `after` for the next page; nil on the last page.
    let next: String?

    func write(into object: inout JSONWriter) {
      object.member("count", ifPresent: count)
      object.member("next", ifPresent: next)
    }
  }
}
