/// A file that is written under a temporary name and then atomically renamed over its destination. If it is never
/// renamed, `deinit` removes the temporary file. Every call blocks.
package final class AtomicFile {
  /// The durability of a replacement whose rename has succeeded.
  package enum Outcome: Sendable, Equatable {
    case durable
    /// The rename succeeded, but fsync(2) of the directory failed, so a power failure may restore the old file.
    case unsynced(FileError)

    package func requireDurable() throws(FileError) { if case .unsynced(let error) = self { throw error } }
  }

  package let file: File
  private let path: String
  /// The path of the temporary file; nil once it has been renamed.
  private var temporaryPath: String?

  /// Creates a temporary file with mode 0600, whose name is `path` followed by `infix` and six random characters.
  package init(replacing path: String, infix: String = ".") throws(FileError) {
    let temporary = try File.createTemporary(prefix: path + infix, name: path)
    file = temporary.file
    temporaryPath = temporary.path
    self.path = path
  }

  /// Takes ownership of an existing temporary file: `file`, whose path is `temporaryPath`. It must be on the same file
  /// system as the destination `path`.
  package init(replacing path: String, with file: File, at temporaryPath: String) {
    self.file = file
    self.temporaryPath = temporaryPath
    self.path = path
  }

  deinit { if let temporaryPath { try? Directory.removeFile(temporaryPath) } }

  /// Atomically replaces the file at `path` with `bytes`, and syncs the file and its directory.
  ///
  /// - Throws: if a step up to and including the rename fails. The old file is then unchanged.
  @discardableResult
  package static func write(_ bytes: [UInt8], to path: String) throws(FileError) -> Outcome {
    let replacement = try AtomicFile(replacing: path)
    try replacement.file.write(bytes[...])
    try replacement.file.sync(.all)
    return try replacement.publish()
  }

  /// Renames the file over its destination and syncs the directory. The caller must sync the file first.
  ///
  /// - Throws: if the rename fails. The old file is then unchanged. A failure to sync is returned as `unsynced`.
  package func publish() throws(FileError) -> Outcome {
    try replace()
    do { try Directory.syncParent(of: path) } catch { return .unsynced(error) }
    return .durable
  }

  /// Renames the file like `publish`, but does not sync the directory. Use it if the replacement need not survive a
  /// power failure.
  package func replace() throws(FileError) {
    guard let temporaryPath else { preconditionFailure("a file is published once") }
    do { try Directory.move(temporaryPath, to: path) } catch { throw FileError("replace \(path)", code: error.code) }
    self.temporaryPath = nil
  }
}
