package import Flags
package import HTTP
import JSON
import Messages

/// The metadata that a cluster member gossips about itself: one JSON object of at most 512 bytes. An Ignareo member is
/// a node, which runs tasks, or a coordinator, which distributes tasks to nodes.
///
///     {"ignareo":"0.5.0","role":"node","http":"10.0.0.7:55568","started":1767225600000000,"slow":true}
///
/// `ignareo` holds the version. `tags`, `draining`, `slow`, `standby`, `open` (`isUnauthenticated`) and `lost`
/// (`lostDirectTasks`) are omitted when empty, false or zero. A member with TLS adds
/// `"expires":{"member":1838505600,"ca":2082585600}`. The format is JSON because other memberlist programs display
/// metadata as text.
package struct MemberMeta: Hashable, Sendable {
  /// memberlist's limit on a member's metadata.
  package static let maxBytes = 512

  /// The member's role; nil for a memberlist peer that is not Ignareo, which member listings show as "other".
  package var role: MemberRole?
  /// The advertised address of the member's HTTP API.
  package var http: Authority?
  package var version: String?
  /// When the member's process started, in microseconds since 1970 by its own wall clock. A changed value reveals a
  /// restart. `NameConflict` compares the values of two members that have the same name.
  package var started: Int64?
  /// The labels that the operator gave the member with `--tag`, such as `zone=a`.
  package var tags: [String: String]
  /// Whether the member is draining: it is finishing its current work before shutdown, and should get no new work.
  package var isDraining: Bool
  /// Whether the member's event loops lag so much that it should get no new work. The member reports this about itself,
  /// unlike SWIM's suspect state, which other members assign.
  package var isSlow = false
  /// Whether the member is a standby coordinator. Several coordinators can share a PostgreSQL database; one of them is
  /// active, and the others are standbys.
  package var isStandby = false
  /// Whether other hosts can reach the member's API without authentication.
  package var isUnauthenticated = false
  /// The number of direct tasks that were unfinished when this node's drain timed out. A direct task is one that was
  /// submitted to the node itself instead of to a coordinator.
  package var lostDirectTasks = 0
  /// The expiry times of the member's certificate and CA; empty without TLS.
  package var expiries: [CertificateExpiry] = []

  package init(
    role: MemberRole?, http: Authority?, version: String? = Release.version,
    started: Int64? = nil, tags: [String: String] = [:], isDraining: Bool = false
  ) {
    self.role = role
    self.http = http
    self.version = version
    self.tags = tags
    self.isDraining = isDraining
    self.started = started
  }

  /// `node`, `coordinator`, or `other` for a peer that is not Ignareo.
  package var roleName: String { role?.rawValue ?? "other" }

  /// The placeholder metadata of a member that is not Ignareo, such as another program built on memberlist.
  package static let foreign = MemberMeta(role: nil, http: nil, version: nil)

  /// Decodes gossiped metadata. Anything that is not Ignareo's format becomes `foreign`.
  package init(bytes: [UInt8]) {
    self = .foreign
    guard bytes.first == UInt8(ascii: "{"), bytes.count <= Self.maxBytes, let value = try? JSONValue.parse(bytes),
      let version = value["ignareo"]?.string
    else { return }
    self.version = version
    role = value["role"]?.string.flatMap { MemberRole(rawValue: $0) }
    http = value["http"]?.string.flatMap { Authority($0) }
    started = value["started"]?.int.map { Int64($0) }
    value["tags"]?.forEachMember { key, value in
      if let text = value.string { tags[key.string] = text }
    }
    isDraining = value["draining"]?.bool ?? false
    isSlow = value["slow"]?.bool ?? false
    isStandby = value["standby"]?.bool ?? false
    isUnauthenticated = value["open"]?.bool ?? false
    lostDirectTasks = max(0, min(value["lost"]?.int ?? 0, 1 << 32))
    expiries = CertificateExpiry.Kind.allCases.compactMap { kind in
      value["expires"]?[kind.rawValue]?.int.map { CertificateExpiry(kind, seconds: $0) }
    }
  }

  /// The encoded metadata. If it would exceed `maxBytes`, as with long tags, the certificate expiry times are omitted,
  /// so that the more important `draining` and `slow` flags still fit. The result may still exceed `maxBytes`.
  package var bytes: [UInt8] {
    let all = encoded(with: expiries)
    return all.count <= Self.maxBytes ? all : encoded(with: [])
  }

  private func encoded(with expiries: [CertificateExpiry]) -> [UInt8] {
    var writer = JSONWriter()
    writer.object { writer in
      writer.member("ignareo", version ?? Release.version)
      writer.member("role", ifPresent: role?.rawValue)
      writer.member("http", ifPresent: http?.description)
      writer.member("started", ifPresent: started.map { Int($0) })
      if !tags.isEmpty {
        writer.member("tags") { tags in
          tags.object { object in
            for (key, value) in self.tags.sorted(by: { $0.key < $1.key }) { object.member(key, value) }
          }
        }
      }
      if isDraining { writer.member("draining", true) }
      if isSlow { writer.member("slow", true) }
      if isStandby { writer.member("standby", true) }
      if isUnauthenticated { writer.member("open", true) }
      if lostDirectTasks > 0 { writer.member("lost", lostDirectTasks) }
      guard !expiries.isEmpty else { return }
      writer.object("expires") { for expiry in expiries { $0.member(expiry.kind.rawValue, expiry.seconds) } }
    }
    return writer.bytes
  }

  /// Checks that the encoded metadata stays within `maxBytes`.
  ///
  /// - Throws: if the tags make the metadata too long, now or once the member drains or is slow.
  package func checkFits() throws(UsageError) {
    var longest = self
    // No space is reserved for other fields that are set later, such as `isUnauthenticated`. If setting one makes the
    // metadata too long, `Membership.updateMeta` discards that change.
    longest.isDraining = true
    longest.isSlow = true
    let excess = longest.bytes.count - Self.maxBytes
    guard excess > 0 else { return }
    throw UsageError(
      origin: "flag --tag",
      reason: "the tags are \(excess) bytes too long for gossip, which carries \(Self.maxBytes) bytes in all")
  }
}
