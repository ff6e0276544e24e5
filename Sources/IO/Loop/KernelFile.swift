import Glibc

/// What the kernel tells in files: proc(5).
package enum KernelFile {
  /// The file from its beginning, up to about `limit` bytes; nil when the kernel does not say.
  package static func bytes(at path: String, upTo limit: Int = 1 << 20) -> [UInt8]? {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return nil }
    defer { close(descriptor) }
    var (bytes, buffer) = ([UInt8](), [UInt8](repeating: 0, count: min(limit, 16 << 10)))
    while bytes.count < limit {
      let count = read(descriptor, &buffer, buffer.count)
      guard count > 0 else { break }
      bytes += buffer[..<count]
    }
    return bytes
  }

  /// The beginning of `/proc/self/NAME`; empty when the kernel does not say.
  static func bytes(of name: String) -> ArraySlice<UInt8> { (bytes(at: "/proc/self/\(name)", upTo: 1_024) ?? [])[...] }

  /// Empty when the kernel does not say.
  package static func text(at path: String) -> String { String(decoding: bytes(at: path) ?? [], as: UTF8.self) }
}
