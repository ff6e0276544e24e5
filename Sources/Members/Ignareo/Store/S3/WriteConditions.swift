/// Which conditional writes a server supports for one operation. They start as those of AWS, and only get weaker.
struct WriteConditions: Sendable, Equatable {
  /// Ceph and DigitalOcean Spaces are reported to match only an ETag without its quotes.
  private enum Match: Comparable { case unsupported, unquoted, quoted }

  /// How servers refuse a header that they do not implement.
  static let refusalStatuses: Set = [400, 405, 501]

  private(set) var protectsNewKeys = true
  private var match = Match.quoted

  /// - Parameter etag: of the object to replace; nil for a new key.
  func headers(replacing etag: String?) -> [String: String] {
    guard let etag else { return protectsNewKeys ? ["if-none-match": "*"] : [:] }
    guard match != .unsupported, !etag.isEmpty else { return [:] }
    return ["if-match": match == .quoted ? etag : etag.filter { $0 != "\"" }]
  }

  /// Call it when a write was refused although its key has not changed.
  ///
  /// A 412 for a new key proves nothing about the server: the object may exist without being visible yet.
  mutating func weaken(afterStatus status: Int, code: String?, isReplacing: Bool) {
    let isUnsupported = Self.refusalStatuses.contains(status) || code == "NoSuchKey"
    if !isReplacing {
      protectsNewKeys = protectsNewKeys && !isUnsupported
    } else if isUnsupported || status == 412 {
      match = match == .quoted && status != 501 ? .unquoted : .unsupported
    }
  }

  mutating func restrict(to other: WriteConditions) {
    (protectsNewKeys, match) = (protectsNewKeys && other.protectsNewKeys, min(match, other.match))
  }
}
