import JSON
import Messages
import Testing

@testable import Fetch

@Suite("Certificates in arguments")
struct PEMTextTests {
  /// Returns a PEM block. The default content is a minimal ASN.1 sequence, which every certificate and key begins with.
  private static func block(_ label: String, _ content: String = "MAMCAQE=") -> String {
    "-----BEGIN \(label)-----\n\(content)\n-----END \(label)-----\n"
  }

  private static let certificate = block("CERTIFICATE")
  private static let key = block("PRIVATE KEY")

  private func argument(_ text: String) -> Argument { Argument(.string(text), at: "/ca") }

  @Test("PEM text is normalized: line breaks are restored, and text outside the certificate blocks is dropped")
  func lines() throws {
    let given = [
      Self.certificate, "# my own\r\n" + Self.certificate.replacing("\n", with: "\r\n"),
      Self.certificate.replacing("\n", with: " "), Self.certificate.replacing("\n", with: "\\n"),
      "Bag Attributes\n  friendlyName: x\n" + Self.certificate + Self.key,
    ]
    for text in given { #expect(try PEMText.caCertificates(argument(text)) == Self.certificate) }
    let long = Self.block("CERTIFICATE", "MII" + String(repeating: "A", count: 97))
    let lines = try PEMText.caCertificates(argument(long)).split(separator: "\n")
    #expect(lines.map(\.utf8.count) == [27, 64, 36, 25])
  }

  @Test("a client certificate and its key are accepted in either order")
  func client() throws {
    for text in [
      Self.certificate + Self.key, Self.key + Self.certificate, Self.certificate + Self.block("EC PRIVATE KEY"),
    ] {
      #expect(try PEMText.clientCertificate(argument(text)) == text)
      // `openssl ecparam -genkey` writes a block with the curve's parameters first.
      let curve = Self.block("EC PARAMETERS", "BggqhkjOPQMBBw==")
      #expect(try PEMText.clientCertificate(argument(curve + text)) == text)
    }
  }

  @Test(
    "unreadable PEM text is rejected with the reason",
    arguments: [
      ("-----BEGIN X-----END ", "without an -----END"), ("/etc/ssl/ca.pem", "not a file name"),
      ("", "starting with -----BEGIN"), (key, "contains no certificate"),
      ("-----BEGIN CERTIFICATE-----\nMAMCAQE=", "without an -----END"), (block("CERTIFICATE", "MAMC*"), "corrupt"),
      (block("CERTIFICATE", "AAAA"), "corrupt"), (certificate + block("CERTIFICATE", ""), "block 2"),
    ])
  func refused(text: String, reason: String) {
    let failure = #expect(throws: ArgumentError.self) { try PEMText.caCertificates(argument(text)) }
    #expect(failure?.message.contains(reason) == true, "\(failure?.message ?? "")")
  }

  @Test("a key that is missing or has a passphrase is refused")
  func keys() {
    for (text, reason) in [
      (Self.certificate, "private key"), (Self.key, "certificate"),
      (Self.certificate + Self.block("ENCRYPTED PRIVATE KEY"), "passphrase"),
      (Self.certificate + Self.block("RSA PRIVATE KEY", "Proc-Type: 4,ENCRYPTED\n\nMAMCAQE="), "passphrase"),
    ] {
      let failure = #expect(throws: ArgumentError.self) { try PEMText.clientCertificate(argument(text)) }
      #expect(failure?.message.contains(reason) == true)
    }
  }
}
