/// A file that is written under a temporary name, and then replaces another in one step. Without that step, the
/// temporary file is removed. Every call blocks.
package final class AtomicFile {
  package enum Outcome: Sendable, Equatable {
    case onDisk
    /// The new file has the name, but the directory could not be synced, so a power failure may restore the old one.
    case unsynced(FileError)

    package func requireDurable() throws(FileError) { if case .unsynced(let error) = self { throw error } }
  }

  package let file: File
  private let path: String
  /// Nil once the file has been renamed.
  private var temporaryPath: String?

  /// Creates a temporary file that only its owner may read. Its name is `path`, `infix` and six random characters.
  package init(replacing path: String, infix: String = ".") throws(FileError) {
    let temporary = try File.createTemporary(prefix: path + infix, name: path)
    file = temporary.file
    temporaryPath = temporary.path
    self.path = path
  }

  /// Adopts a temporary file, which must be on the file system of `path`.
  package init(replacing path: String, with file: File, at temporaryPath: String) {
    self.file = file
    self.temporaryPath = temporaryPath
    self.path = path
  }

  deinit { if let temporaryPath { try? Directory.removeFile(temporaryPath) } }

  /// Replaces a file with these bytes.
  ///
  /// - Throws: only if the old file is unchanged.
  @discardableResult
  package static func write(_ bytes: [UInt8], to path: String) throws(FileError) -> Outcome {
    let replacement = try AtomicFile(replacing: path)
    try replacement.file.write(bytes[...])
    try replacement.file.sync(.all)
    return try replacement.publish()
  }

  /// Renames the file, and syncs its directory. The caller syncs the file first.
  ///
  /// - Throws: only if the old file is unchanged.
  package func publish() throws(FileError) -> Outcome {
    try replace()
    do { try Directory.syncParent(of: path) } catch { return .unsynced(error) }
    return .onDisk
  }

  /// `publish` without the sync, for a file that may be lost.
  package func replace() throws(FileError) {
    guard let temporaryPath else { preconditionFailure("a file is published once") }
    do { try Directory.move(temporaryPath, to: path) } catch { throw FileError("replace \(path)", code: error.code) }
    self.temporaryPath = nil
  }
}
