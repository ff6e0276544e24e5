import Batch
import Glibc
import Loop

/// A data directory that a backup is being extracted into.
final class RestoredDirectory {
  /// Is in `format` until the backup is verified, so that no coordinator opens what a killed restore has left.
  private static let unfinished = "unfinished restore: delete this directory and restore again\n"
  private static let mostFormatBytes = 256

  private enum Member {
    case none
    case format
    case file(Int32, path: String)
  }

  private let path: String
  private let wasCreated: Bool
  private var member = Member.none
  private var format: [UInt8] = []

  init(_ path: String) throws(Failure) {
    self.path = path
    for end in path.indices.dropFirst() where path[end] == "/" && !path[end...].allSatisfy({ $0 == "/" }) {
      mkdir(String(path[..<end]), 0o700)
    }
    wasCreated = mkdir(path, 0o700) == 0
    guard wasCreated || errno == EEXIST else { throw Failure(errno, "cannot create \(path)") }
    guard let listing = opendir(path) else { throw Failure(errno, "cannot open \(path)") }
    closedir(listing)
    // A new volume has that one.
    guard DirectoryListing.names(in: path).allSatisfy({ $0 == "lost+found" }) else {
      throw Failure("\(path) is not empty; restore into a new or empty directory, so that no data is overwritten")
    }
    // Exclusive, so that of two restores only one continues.
    try create("format")
    do throws(Failure) { try write(Array(Self.unfinished.utf8)[...]) } catch {
      discard()
      throw error
    }
  }

  func apply(_ event: BackupReader.Event) throws(Failure) {
    switch event {
    case .member(let name):
      try closeMember()
      if name == "format" { member = .format } else { try create(name) }
    case .data(let bytes): try write(bytes)
    }
  }

  /// The backup is verified.
  func commit() throws(Failure) {
    try closeMember()
    guard !format.isEmpty else { throw Failure("the backup has no file `format`") }
    if access("\(path)/\(BackupFormat.markerName)", F_OK) != 0 { try create(BackupFormat.markerName) }
    try closeMember()
    let directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard directory >= 0 else { throw Failure(errno, "cannot open \(path)") }
    defer { close(directory) }
    let error = SideThread.syncFileSystem(of: directory)
    guard error == 0 else { throw Failure(error, "cannot sync \(path)") }
    let outcome: FileReplacement.Outcome
    do { outcome = try FileReplacement.write(format, to: "\(path)/format") } catch { throw Failure("cannot \(error)") }
    if case .unsynced(let cause) = outcome { throw Failure("cannot \(cause)") }
  }

  /// Leaves the directory as it was found.
  func discard() {
    try? closeMember()
    let names = ["batches", "pools", BackupFormat.markerName, BackupFormat.omittedName]
    for name in names + BackupFormat.metadataNames.reversed() {
      ScratchDirectory.remove("\(path)/\(name)")
    }
    if wasCreated { rmdir(path) }
  }

  private func create(_ name: String) throws(Failure) {
    for end in name.indices where name[end] == "/" { mkdir("\(path)/\(name[..<end])", 0o700) }
    let file = "\(path)/\(name)"
    let descriptor = open(file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { throw Failure(errno, "cannot create \(file)") }
    member = .file(descriptor, path: file)
  }

  private func write(_ bytes: ArraySlice<UInt8>) throws(Failure) {
    switch member {
    case .none: preconditionFailure("data before the first member")
    case .format: format += bytes.prefix(Self.mostFormatBytes - format.count)
    case .file(let descriptor, let file):
      if let error = Terminal.write(bytes, to: descriptor) { throw Failure(error, "cannot write \(file)") }
    }
  }

  private func closeMember() throws(Failure) {
    guard case .file(let descriptor, let file) = exchange(&member, with: .none), close(descriptor) != 0 else { return }
    throw Failure(errno, "cannot write \(file)")
  }
}
