import Certificates
import Foundation

/// A certificate for `localhost` that nobody vouches for but itself, with its key, as files for programs that want
/// them; its folder ends with this object.
final class TestCertificate: Sendable {
  let folder: URL
  let certificate: String
  let key: String

  init() throws {
    folder = FileManager.default.temporaryDirectory.appendingPathComponent("client-tls-\(UUID().uuidString)")
    try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    certificate = folder.appendingPathComponent("certificate.pem").path
    key = folder.appendingPathComponent("key.pem").path
    let issued = TestAuthority.issueAlone(["DNS:localhost"])
    try Data(issued.chain.utf8).write(to: URL(fileURLWithPath: certificate))
    try Data(issued.key.utf8).write(to: URL(fileURLWithPath: key))
  }

  deinit { try? FileManager.default.removeItem(at: folder) }
}
