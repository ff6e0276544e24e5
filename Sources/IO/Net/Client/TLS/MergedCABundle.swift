import CLinux
import Glibc
import Loop
import TLS

/// A single PEM bundle, kept in an anonymous in-memory file, that combines the system CA bundle with the certificates
/// in the directories that `SSL_CERT_DIR` lists.
///
/// Passing those directories directly to OpenSSL and libcurl would be slow: OpenSSL would search them on the event loop
/// during handshakes, and libcurl would parse the whole system bundle again for each connection.
final class MergedCABundle: Sendable {
  private static let maxFileBytes = 16 << 20
  private static let refreshSeconds: UInt32 = 60

  /// The path of the system CA bundle, if there is one.
  private let systemBundlePath: String?
  private let directories: [String]
  /// The file descriptor of the merged bundle, open for the life of the process. A refresh atomically points it at a
  /// new file.
  private let descriptor: Int32
  /// The current contents of the merged bundle. Guarded by: its lock, which also serializes refreshes.
  private let contents = Lock<[UInt8]>([])

  var path: String { "/proc/self/fd/\(descriptor)" }

  /// Creates the in-memory file. Returns nil if `directories` is empty, if the file cannot be created, or if there is
  /// neither a system bundle nor a certificate in the directories.
  ///
  /// If there is a system bundle, the file stays empty until the first `refresh()`, so that commands that use no TLS do
  /// not pay for the merge.
  ///
  /// - Parameter directories: a colon-separated list, as in OpenSSL.
  init?(systemBundlePath: String?, directories: String) {
    self.systemBundlePath = systemBundlePath
    self.directories = directories.split(separator: ":").map(String.init)
    guard !self.directories.isEmpty else { return nil }
    descriptor = shim_memory_file("ca-bundle")
    guard descriptor >= 0 else { return nil }
    if systemBundlePath == nil { refresh() }
    guard access(path, R_OK) == 0, systemBundlePath != nil || contents.withLock({ !$0.isEmpty }) else {
      close(descriptor)
      return nil
    }
  }

  /// Rereads the system bundle and the directories, and replaces the in-memory file if the merged result has changed.
  /// This call blocks on file I/O.
  func refresh() {
    contents.withLock { contents in
      let merged = merge()
      guard merged != contents else { return }
      let new = shim_memory_file("ca-bundle")
      guard new >= 0 else { return }
      defer { close(new) }
      if write(new, merged, merged.count) == merged.count, shim_replace_descriptor(descriptor, new) >= 0 {
        contents = merged
      }
    }
  }

  /// Refreshes the bundle now, and then periodically on a background thread. Refreshing on demand would not be enough,
  /// because libcurl may reopen `path` at any time.
  func startRefreshing() {
    refresh()
    try? BackgroundThread("ca-bundle").run { [self] in
      while true {
        sleep(Self.refreshSeconds)
        refresh()
      }
    }
  }

  private func merge() -> [UInt8] {
    var merged = systemBundlePath.flatMap(Self.read) ?? []
    var seen = Set(Self.certificates(in: merged))
    for directory in directories {
      for name in ((try? Directory.names(in: directory)) ?? []).sorted() {
        for text in Self.certificates(in: Self.read("\(directory)/\(name)") ?? []) where seen.insert(text).inserted {
          // Each certificate is validated first, because OpenSSL rejects a whole bundle if one certificate is corrupt.
          if (try? TLSTrustStore(pem: text)) != nil { merged += "\n\(text)\n".utf8 }
        }
      }
    }
    return merged
  }

  /// Returns the contents of a regular file. Returns nil for any other file type, because reading a pipe, for example,
  /// could block forever.
  private static func read(_ path: String) -> [UInt8]? {
    guard (try? FileStatus(at: path).isRegular) == true else { return nil }
    return try? File.contents(at: path, limit: maxFileBytes)
  }

  private static func certificates(in bytes: [UInt8]) -> [String] {
    let begin = "-----BEGIN CERTIFICATE-----"
    let end = "-----END CERTIFICATE-----"
    return String(decoding: bytes, as: UTF8.self).withCString { text in
      var found = [String]()
      var rest = text
      while let first = strstr(rest, begin), let last = strstr(first, end) {
        let count = last - first + end.utf8.count
        found.append(String(decoding: UnsafeRawBufferPointer(start: first, count: count), as: UTF8.self))
        rest = UnsafePointer(first + count)
      }
      return found
    }
  }
}
