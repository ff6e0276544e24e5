package import Clockwork
package import JSON
package import Net

/// The expiry time of a cluster member's TLS certificate or of its CA certificate. Members gossip these times, so that
/// `GET /nodes` (the member list) can show which certificates need renewal.
package struct CertificateExpiry: Hashable, Sendable {
  package enum Kind: String, CaseIterable, Sendable {
    case member, ca

    /// The name of the field that reports this expiry in the response to `GET /nodes`.
    var field: String { self == .member ? "certificate_expires_at" : "ca_expires_at" }

    /// The instructions that show an operator how to renew this kind of certificate.
    package var remedy: String {
      "run `ignareo certs \(self == .member ? "issue NAME" : "rotate")`, copy the new files, and send SIGHUP"
    }
  }

  /// The end of the year 9999 in Unix time, the latest time that X.509 and RFC 3339 can express.
  private static let maxSeconds = 253_402_300_799
  private static let warningPeriod: Duration = .seconds(30 * 86_400)

  package let kind: Kind
  /// The expiry in Unix time.
  let seconds: Int

  package init(_ kind: Kind, seconds: Int) {
    self.kind = kind
    self.seconds = max(0, min(seconds, Self.maxSeconds))
  }

  package var time: Timestamp { Timestamp(milliseconds: Int64(seconds) * 1_000) }

  /// Returns whether the certificate has expired or expires within `warningPeriod`.
  package func expiresSoon(at now: Timestamp) -> Bool { now.duration(to: time) < Self.warningPeriod }

  /// Returns the number of whole days until the expiry, rounded toward zero. The result is therefore 0 within a day
  /// before or after the expiry, and negative from then on.
  package func daysLeft(at now: Timestamp) -> Int { Int((time.milliseconds - now.milliseconds) / 86_400_000) }
}

extension [CertificateExpiry] {
  /// Reads the expiry times from one member's JSON object in the response to `GET /nodes`.
  package init(ofMember row: JSONValue) {
    self = CertificateExpiry.Kind.allCases.compactMap { kind in
      guard let text = row[kind.field]?.string, let time = Timestamp(rfc3339: text) else { return nil }
      return CertificateExpiry(kind, seconds: Int(time.milliseconds / 1_000))
    }
  }

  package func write(into metrics: inout MetricsWriter) {
    guard !isEmpty else { return }
    metrics.gauge(
      "ignareo_certificate_expiry_timestamp_seconds", "When this member's certificate and its CA expire, in Unix time."
    ) { for expiry in self { $0.sample(expiry.seconds, ["certificate": expiry.kind.rawValue]) } }
  }
}
