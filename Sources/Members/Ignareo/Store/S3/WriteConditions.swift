/// The conditional write headers (`If-None-Match`, `If-Match`) that an S3 server supports for one operation. These
/// headers keep a write from replacing another writer's object, but some S3-compatible servers reject them. Support is
/// therefore learned by trial: the initial value assumes full support, as on AWS, and refused writes downgrade it.
struct WriteConditions: Sendable, Equatable {
  /// The form of `If-Match` that works. Ceph and DigitalOcean Spaces reportedly match an ETag only without its quotes.
  private enum Match: Comparable { case unsupported, unquoted, quoted }

  /// The statuses with which servers reject a header that they do not implement.
  static let refusalStatuses: Set = [400, 405, 501]

  /// Whether the server supports `If-None-Match: *`, which makes a write fail if the object already exists.
  private(set) var protectsNewKeys = true
  private var match = Match.quoted

  /// Returns the conditional headers for a write.
  ///
  /// - Parameter etag: the ETag of the object to replace, or nil for a new object.
  func headers(replacing etag: String?) -> [String: String] {
    guard let etag else { return protectsNewKeys ? ["if-none-match": "*"] : [:] }
    guard match != .unsupported, !etag.isEmpty else { return [:] }
    return ["if-match": match == .quoted ? etag : etag.filter { $0 != "\"" }]
  }

  /// Downgrades the conditions. Call this when a write was refused even though the object has not changed.
  ///
  /// A 412 for a new key proves nothing about the server: the object may exist without being visible yet.
  mutating func weaken(afterStatus status: Int, code: String?, isReplacing: Bool) {
    let isUnsupported = Self.refusalStatuses.contains(status) || code == "NoSuchKey"
    if !isReplacing {
      protectsNewKeys = protectsNewKeys && !isUnsupported
    } else if isUnsupported || status == 412 {
      // Try the ETag without quotes next, unless a 501 says that the header is not implemented at all.
      match = match == .quoted && status != 501 ? .unquoted : .unsupported
    }
  }

  /// Keeps only the support that both values have.
  mutating func restrict(to other: WriteConditions) {
    protectsNewKeys = protectsNewKeys && other.protectsNewKeys
    match = min(match, other.match)
  }
}
