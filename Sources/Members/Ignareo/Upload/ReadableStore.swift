internal import Digests
internal import Glibc
internal import Loop

/// An allowlist of the local files that tasks may upload, registered under one store name. All methods block.
///
/// Only the part of a path that comes from a `Grant`, which an operator or the command line has specified, may contain
/// `..` or a symbolic link. The remainder is opened one component at a time, so that a concurrent rename cannot lead
/// outside the allowed directory.
package struct ReadableStore: Sendable {
  package enum Grant: Sendable {
    /// All files under this directory, addressed by relative path.
    case directory(String)
    case file(String)
    /// All paths that start with `prefix` and end with `suffix`, under the directory part of `prefix`.
    case pattern(prefix: String, suffix: String)
  }

  package struct Unreadable: Error {
    package let cause: String
    /// Whether the cause is a temporary problem on the node, such as too many open files, rather than a bad path.
    var isTransient = false
  }

  private static let slash = UInt8(ascii: "/")
  /// Larger files are identified by size and modification time, because hashing them would noticeably delay the upload.
  private static let maxHashedBytes = 256 << 20

  private let grants: [Grant]

  package init(_ grants: [Grant]) { self.grants = grants }

  package func check(_ path: String) throws(Unreadable) { _ = try open(path) }

  /// Returns a fingerprint that changes when the file's content changes. Jobs persist the fingerprint, so its format
  /// must not change.
  package func version(of path: String) throws -> String {
    let file = try open(path)
    let digest = Digest()
    let status = try file.status()
    guard status.size <= Self.maxHashedBytes else {
      let modified = status.modified.components
      return "\(status.size) \(modified.seconds) \(modified.attoseconds)"
    }
    try digest.update(0..<status.size, of: file)
    return digest.finish()
  }

  func open(_ path: String) throws(Unreadable) -> File {
    guard !path.isEmpty, !path.utf8.contains(0), path.utf8.count < PATH_MAX else {
      throw Unreadable(cause: "the path is empty or invalid")
    }
    // This error applies if no grant covers the path.
    var failure = Unreadable(cause: "the command does not name it")
    for grant in grants {
      do {
        guard let file = try Self.open(Array(path.utf8), by: grant) else { continue }
        if try file.status().isRegular { return file }
        failure = Unreadable(cause: "it is not a regular file")
      } catch let error as FileError {
        failure = Unreadable(
          cause: error.reason, isTransient: [EMFILE, ENFILE, ENOMEM, EIO, ESTALE].contains(error.code))
      } catch { failure = error as? Unreadable ?? failure }
    }
    throw failure
  }

  /// Returns nil if the grant does not cover the path.
  private static func open(_ path: [UInt8], by grant: Grant) throws -> File? {
    switch grant {
    case .file(let name): return path.elementsEqual(name.utf8) ? try File(name, .nonBlocking) : nil
    case .directory(let root):
      guard path.first != slash else { throw Unreadable(cause: "the path must be relative to the store") }
      return try open(path[...], below: root)
    case .pattern(let prefix, let suffix):
      guard path.starts(with: prefix.utf8), path.reversed().starts(with: suffix.utf8.reversed()) else { return nil }
      // A pattern comes from a path with a placeholder, which is filled in from a row of the command's input, such as a
      // CSV cell. If the placeholder starts the path, its value must not make the path absolute.
      guard !prefix.isEmpty || path.first != slash else {
        throw Unreadable(cause: "a cell's path must be relative; to allow any file, write a / before the placeholder")
      }
      // Split the path after the last slash of the prefix. The part before that point is the trusted directory.
      let end = path[..<prefix.utf8.count].lastIndex(of: slash).map { $0 + 1 } ?? 0
      return try open(path[end...], below: String(decoding: path[..<end], as: UTF8.self) + ".")
    }
  }

  private static func open(_ path: ArraySlice<UInt8>, below root: String) throws -> File {
    let names = path.split(separator: slash).map { String(decoding: $0, as: UTF8.self) }
    guard !names.contains("..") else { throw Unreadable(cause: "'..' could leave the readable directory") }
    var current = try Directory(root).file
    for name in names {
      do throws(FileError) { current = try File(name, [.nonBlocking, .noFollow], in: current) } catch {
        guard error.code == ELOOP else { throw error }
        throw Unreadable(
          cause: "'\(name)' is a symbolic link, which could leave the readable directory; use its target")
      }
    }
    return current
  }
}
