import CCurl
import Clockwork
import Glibc
import Loop
import TLS

/// A process-wide cache of the CA bundle files that HTTP clients verify servers against. A file is parsed once, and
/// again only if it has changed. Parsing the system bundle takes 30 to 60 ms, so it runs off the event loop.
enum CAFileCache {
  private struct File {
    var trustStore: TLSTrustStore?
    var fileStatus: FileStatus?
    var waiters: [@Sendable (Result<TLSTrustStore, TLSFailure>) -> Void] = []
  }

  private static let files = Lock<[String: File]>([:])

  /// Loads the CA certificates that the file at `path` currently contains, and calls `completion` once on `loop`.
  static func read(
    _ path: String, on loop: EventLoop, _ completion: @escaping @Sendable (Result<TLSTrustStore, TLSFailure>) -> Void
  ) {
    let isFirst = files.withLock { files in
      files[path, default: File()].waiters.append { result in loop.execute { completion(result) } }
      return files[path]!.waiters.count == 1
    }
    guard isFirst else { return }
    loop.spawn {
      do throws(LoopError) { try await BlockingCall.run("authorities", on: loop) { readNow(path) } } catch {
        finish(path, .failure(TLSFailure(.other, "the CA certificates in \(path) cannot be read: \(error)")))
      }
    }
  }

  /// Loads the file, or reuses the cached trust store if the file is unchanged, and notifies the waiters. This call
  /// blocks.
  private static func readNow(_ path: String) {
    if let merged, path == merged.path { merged.refresh() }
    let fileStatus = try? FileStatus(at: path)
    let cached = files.withLock { files in files[path].flatMap { $0.fileStatus == fileStatus ? $0.trustStore : nil } }
    if let cached { return finish(path, .success(cached)) }
    do throws(TLSFailure) {
      let trustStore = try TLSTrustStore(file: path)
      files.withLock { files in
        files[path]?.trustStore = trustStore
        files[path]?.fileStatus = fileStatus
      }
      finish(path, .success(trustStore))
    } catch { finish(path, .failure(error)) }
  }

  private static func finish(_ path: String, _ result: Result<TLSTrustStore, TLSFailure>) {
    let waiters = files.withLock { files in
      let waiters = files[path]?.waiters ?? []
      files[path]?.waiters = []
      return waiters
    }
    for waiter in waiters { waiter(result) }
  }

  // MARK: The system CA bundle

  /// The path of the PEM bundle that is trusted by default; nil if there is none. If `SSL_CERT_DIR` is set, this is the
  /// path of `merged`, which adds the certificates in that variable's directories.
  static let systemBundlePath: String? = merged?.path ?? baseBundlePath

  /// Makes sure that the file at `systemBundlePath` has its contents. If that file is `merged`, it may be empty until
  /// the first call, which may block for a few milliseconds.
  ///
  /// Call this before opening the path directly or passing it to libcurl. `read` does not need it.
  static func prepareSystemBundle() { _ = firstMerge }

  /// A lazy static, whose initializer fills `merged` and starts its periodic refresh exactly once.
  private static let firstMerge: Void? = merged?.startRefreshing()
  /// The in-memory file that combines the bundle at `baseBundlePath` with the certificates in `SSL_CERT_DIR`; nil if
  /// that variable is not set or the file cannot be created.
  private static let merged = getenv("SSL_CERT_DIR").flatMap {
    MergedCABundle(systemBundlePath: baseBundlePath, directories: String(cString: $0))
  }

  /// The path of the system CA bundle. It is the first readable file among `SSL_CERT_FILE` (as in OpenSSL), libcurl's
  /// default and the usual locations; nil if none is readable.
  private static let baseBundlePath: String? = {
    // This is the default CA bundle path that the system's libcurl was built with.
    let curlDefault = curl_version_info(CURLVERSION_SEVENTH)?.pointee.cainfo.map { String(cString: $0) }
    let candidates = [
      getenv("SSL_CERT_FILE").map { String(cString: $0) }, curlDefault, "/etc/ssl/certs/ca-certificates.crt",
      "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem",
    ]
    return candidates.compactMap(\.self).first { access($0, R_OK) == 0 }
  }()
}
