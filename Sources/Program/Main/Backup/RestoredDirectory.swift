import Batch
import Loop

/// A coordinator's data directory into which a backup (a tar archive) is being extracted.
///
/// A coordinator opens a directory only if the file named `format` in it is valid, so that file's real contents are
/// written last.
final class RestoredDirectory {
  /// The contents of the `format` file until the backup is verified. They stop a coordinator from opening the remains
  /// of a restore that was killed.
  private static let unfinishedMarker = "unfinished restore: delete this directory and restore again\n"
  private static let maxFormatBytes = 256

  private let path: String
  private let directory: Directory
  /// Whether this restore created the directory, in which case `discard()` removes it.
  private let wasCreated: Bool
  /// The archive member (file) that is being written. Nil for the `format` file, which is buffered until `commit()`.
  private var member: File?
  private var format: [UInt8] = []

  init(_ path: String) throws(Failure) {
    self.path = path
    do {
      // `createWithParents` returns the directories that it created. Splitting the paths ignores extra slashes.
      let innermost = try Directory.createWithParents(path).last
      wasCreated = innermost?.split(separator: "/") == path.split(separator: "/")
    } catch { throw Failure(error, "cannot create \(path)") }
    let names: [String]
    do throws(FileError) {
      directory = try Directory(path)
      names = try Directory.names(in: path)
    } catch { throw Failure(error, "cannot open \(path)") }
    // A newly formatted volume contains `lost+found`.
    guard names.allSatisfy({ $0 == "lost+found" }) else {
      throw Failure("\(path) is not empty; restore into a new or empty directory, so that no data is overwritten")
    }
    // The file is created exclusively, so only one of two concurrent restores continues.
    try create("format")
    do throws(Failure) { try write(Array(Self.unfinishedMarker.utf8)[...]) } catch {
      discard()
      throw error
    }
  }

  func apply(_ event: BackupReader.Event) throws(Failure) {
    switch event {
    case .member(let name):
      try closeMember()
      if name != "format" { try create(name) }
    case .data(let bytes): try write(bytes)
    }
  }

  /// Syncs the extracted files and then writes the real `format` file. Call this only after the backup is verified.
  func commit() throws(Failure) {
    try closeMember()
    guard !format.isEmpty else { throw Failure("the backup has no file `format`") }
    // The marker file makes a coordinator start with the restored batches paused.
    if !Directory.exists(BackupFormat.markerName, in: directory) { try create(BackupFormat.markerName) }
    try closeMember()
    do { try directory.file.syncFileSystem() } catch { throw Failure(error, "cannot sync \(path)") }
    do throws(FileError) { try AtomicFile.write(format, to: "\(path)/format").requireDurable() } catch {
      throw Failure(error.text)
    }
  }

  /// Deletes everything that the restore created.
  func discard() {
    try? closeMember()
    let names = ["batches", "pools", BackupFormat.markerName, BackupFormat.omittedName]
    for name in names + BackupFormat.metadataNames.reversed() {
      Directory.removeTree("\(path)/\(name)")
    }
    if wasCreated { try? Directory.removeEmpty(path) }
  }

  private func create(_ name: String) throws(Failure) {
    // Create the file's parent directories first.
    for end in name.indices where name[end] == "/" { _ = try? Directory.create(String(name[..<end]), in: directory) }
    do { member = try File("\(path)/\(name)", [.writeOnly, .createNew]) } catch {
      throw Failure(error, "cannot create \(path)/\(name)")
    }
  }

  private func write(_ bytes: ArraySlice<UInt8>) throws(Failure) {
    // With no file open, the bytes belong to `format`, and are buffered.
    guard let member else { return format += bytes.prefix(Self.maxFormatBytes - format.count) }
    do { try member.write(bytes) } catch { throw Failure(error, "cannot write \(member.name)") }
  }

  private func closeMember() throws(Failure) {
    guard let file = member.take() else { return }
    do { try file.checkDeferredWrites() } catch { throw Failure(error, "cannot write \(file.name)") }
  }
}
