import Loop
import Postgres
import TLS

extension TLSContext {
  /// Returns a context that verifies a PostgreSQL server as `url` demands. It reads files, so it blocks.
  static func client(for url: PostgresURL) throws(PostgresError) -> TLSContext {
    var file: String?
    if case .file(let path) = url.rootCertificates { file = path }
    if url.rootCertificates == .system {
      CAFileCache.prepareSystemBundle()
      file = CAFileCache.systemBundlePath
      guard file != nil else {
        throw PostgresError(message: "this system has no CA bundle; install ca-certificates, or add sslrootcert=FILE")
      }
    }
    let lists = url.revocationFile.flatMap { $0.isDefault && (try? FileStatus(at: $0.path)) == nil ? nil : $0.path }
    do throws(TLSFailure) {
      let trustStore = try file.map { file throws(TLSFailure) in
        try TLSTrustStore(file: file, revocationFile: lists)
      }
      return try .client(trusting: trustStore, verifiesHostName: url.sslMode == .verifyFull, protocols: ["postgresql"])
    } catch { throw PostgresError(message: "\(lists == nil ? "sslrootcert" : "TLS"): \(error.text)") }
  }
}
