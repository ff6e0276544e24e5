import CLinux
import Glibc
import Loop
import TLS

/// One PEM bundle, in an anonymous file, of the system's CA bundle and the certificates in `SSL_CERT_DIR`.
///
/// Given the directory itself, OpenSSL would search it on the event loop during handshakes, and libcurl would parse the
/// whole bundle again for each connection.
final class MergedCABundle: Sendable {
  private static let fileBytes = 16 << 20
  private static let refreshSeconds: UInt32 = 60

  private let bundle: String?
  private let directories: [String]
  /// Open for the life of the process. A refresh replaces the file behind it atomically.
  private let descriptor: Int32
  /// The certificates in that file. Guarded by: its lock, which also serializes refreshes.
  private let contents = Lock<[UInt8]>([])

  var path: String { "/proc/self/fd/\(descriptor)" }

  /// Nil without a directory or without certificates, or if the file cannot be created.
  ///
  /// - Parameter directories: separated by colons, as in OpenSSL.
  init?(bundle: String?, directories: String) {
    (self.bundle, self.directories) = (bundle, directories.split(separator: ":").map(String.init))
    guard !self.directories.isEmpty else { return nil }
    descriptor = shim_memory_file("ca-bundle")
    guard descriptor >= 0 else { return nil }
    if bundle == nil { refresh() }
    guard access(path, R_OK) == 0, bundle != nil || contents.withLock({ !$0.isEmpty }) else {
      close(descriptor)
      return nil
    }
  }

  /// Reads the sources. The file may be empty until the first call, which spares commands that use no TLS. Blocks.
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

  /// Refreshes now, and then periodically on a thread: libcurl reopens `path` without notice.
  func keepFresh() {
    refresh()
    try? SideThread("ca-bundle").run { [self] in
      while true {
        sleep(Self.refreshSeconds)
        refresh()
      }
    }
  }

  private func merge() -> [UInt8] {
    var merged = bundle.flatMap(Self.read) ?? []
    var known = Set(Self.certificates(in: merged))
    for directory in directories {
      for name in ((try? Directory.names(in: directory)) ?? []).sorted() {
        for text in Self.certificates(in: Self.read("\(directory)/\(name)") ?? []) where known.insert(text).inserted {
          // OpenSSL rejects a whole bundle for one corrupt certificate.
          if (try? TLSAuthorities(pem: text)) != nil { merged += "\n\(text)\n".utf8 }
        }
      }
    }
    return merged
  }

  /// Nil for a directory, or for a pipe, which could block forever.
  private static func read(_ path: String) -> [UInt8]? {
    guard (try? FileStatus(at: path).isRegular) == true else { return nil }
    return try? File.contents(at: path, limit: fileBytes)
  }

  private static func certificates(in bytes: [UInt8]) -> [String] {
    let (begin, end) = ("-----BEGIN CERTIFICATE-----", "-----END CERTIFICATE-----")
    return String(decoding: bytes, as: UTF8.self).withCString { text in
      var (found, rest) = ([String](), text)
      while let first = strstr(rest, begin), let last = strstr(first, end) {
        let count = last - first + end.utf8.count
        found.append(String(decoding: UnsafeRawBufferPointer(start: first, count: count), as: UTF8.self))
        rest = UnsafePointer(first + count)
      }
      return found
    }
  }
}
