import Clockwork
import Gossip
import JSON

/// Checks when the certificates of a cluster's members expire.
enum CertificateHealth {
  private static let maxNamesShown = 5

  /// Returns one `ignareo doctor` finding for the members' certificates and one for their CA; none without TLS.
  ///
  /// - Parameter members: the rows of `GET /nodes`.
  static func diagnoses(_ members: [JSONValue], now: Timestamp) -> [Diagnosis] {
    let live = members.filter { ["alive", "suspect"].contains($0["state"]?.string) }
    let all = live.flatMap { row in [CertificateExpiry](ofMember: row).map { (row["name"]?.string ?? "?", $0) } }
    return CertificateExpiry.Kind.allCases.compactMap { kind in
      diagnosis(all.filter { $0.1.kind == kind }.sorted { $0.1.time < $1.1.time }, now: now)
    }
  }

  /// - Parameter expiries: pairs of a member's name and a certificate's expiry, all of one kind, the earliest first.
  private static func diagnosis(_ expiries: [(String, CertificateExpiry)], now: Timestamp) -> Diagnosis? {
    guard let (name, first) = expiries.first else { return nil }
    let subject = first.kind == .ca ? "CA certificate" : "certificate"
    let date = first.time.rfc3339.prefix(10)
    guard first.expiresSoon(at: now) else { return .ok(subject, "valid until \(date) or later on all members") }
    let others = expiries.dropFirst().filter { $0.1.expiresSoon(at: now) }.map(\.0)
    var othersText = others.isEmpty ? "" : "; also due: " + others.prefix(maxNamesShown).joined(separator: ", ")
    if others.count > maxNamesShown { othersText += " and \(others.count - maxNamesShown) more" }
    guard first.time > now else {
      return .failed(subject, "\(name): expired on \(date)\(othersText)", first.kind.remedy)
    }
    // `daysLeft` rounds down, so add one to get an upper bound.
    let timeLeft = Quantity.counted(first.daysLeft(at: now) + 1, "day")
    return .advice(subject, "\(name): expires within \(timeLeft), on \(date)\(othersText)", first.kind.remedy)
  }
}
