package import Foundation

/// A self-signed certificate for `localhost` and its key, as files. Their directory is removed with this object.
package final class TestCertificate: Sendable {
  package let directory: URL
  package let certificate: String
  package let key: String

  package init() throws {
    directory = FileManager.default.temporaryDirectory.appendingPathComponent("client-tls-\(UUID().uuidString)")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    certificate = directory.appendingPathComponent("certificate.pem").path
    key = directory.appendingPathComponent("key.pem").path
    let issued = TestAuthority.issueSelfSigned(["DNS:localhost"])
    try Data(issued.chain.utf8).write(to: URL(fileURLWithPath: certificate))
    try Data(issued.key.utf8).write(to: URL(fileURLWithPath: key))
  }

  deinit { try? FileManager.default.removeItem(at: directory) }
}
