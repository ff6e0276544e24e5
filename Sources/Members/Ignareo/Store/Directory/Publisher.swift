internal import CLinux
internal import Digests
internal import Glibc
internal import Net

/// Gives synced files their names for one group commit, and replaces no file but a download's own. All calls block.
///
/// The owner is an extended attribute of the file. Without those, an empty marker file is named after a hash of the
/// owner, the path and the content, so it stops matching if anything else replaces the file.
struct Publisher {
  private enum Occupant {
    case own(marker: String?)
    case identical
    case foreign
  }

  private static let attribute = "user.ignareo.owner"
  private static let markers = "\(SavePath.reservedPrefix)-owners"

  private let root: OpenFile
  private var lastDirectory: (path: [String], file: OpenFile)?
  private var changed = SyncGroup()

  init(root path: String) throws(FileError) { root = try OpenFile(path, O_RDONLY | O_DIRECTORY, followsLink: true) }

  /// Call it before the file is synced.
  ///
  /// - Returns: false if the file system has no extended attributes.
  static func tag(_ complete: StagedFile.Complete) throws(FileError) -> Bool {
    let owner = complete.target.owner.id
    if fsetxattr(complete.file.descriptor, attribute, owner, owner.utf8.count, 0) == 0 { return true }
    guard errno == ENOSPC || errno == EDQUOT else { return false }
    throw FileError(code: errno)
  }

  /// - Returns: the path in the store, and whether the staged file moved there.
  mutating func publish(_ complete: StagedFile.Complete, isTagged: Bool) throws -> (path: String, wasMoved: Bool) {
    let path = complete.target.path
    let directory = try directory(path.directories)
    changed.add(directory)
    var names = path.names
    // A URL keeps the fallback name of an earlier run, even if a better name has become free.
    if let kept = names.indices.dropFirst().last(where: { faccessat(directory.descriptor, names[$0], F_OK, 0) == 0 }) {
      names.insert(names.remove(at: kept), at: 0)
    }
    for name in names {
      if try !move(complete.stagedPath, toFree: name, in: directory) {
        switch occupant(of: name, in: directory, complete, isTagged: isTagged) {
        case .foreign: continue
        case .identical: return (path.path(of: name), false)
        case .own(let marker):
          try FileError.check(renameat(AT_FDCWD, complete.stagedPath, directory.descriptor, name))
          if let marker { unlinkat(root.descriptor, marker, 0) }
        }
      }
      if !isTagged {
        try createMarker(Self.marker(complete.target.owner.id, path.path(of: name), sha256: complete.sha256))
      }
      return (path.path(of: name), true)
    }
    throw complete.target.conflict
  }

  /// Makes the new names durable.
  func sync() throws(FileError) { try changed.sync() }

  /// Creates missing directories. It opens one component at a time, so that no symbolic link is followed.
  private mutating func directory(_ path: [String]) throws(FileError) -> OpenFile {
    if let lastDirectory, lastDirectory.path == path { return lastDirectory.file }
    var current = root
    for name in path {
      if mkdirat(current.descriptor, name, 0o777) == 0 {
        changed.add(current)
      } else if errno != EEXIST {
        throw FileError(code: errno)
      }
      current = try OpenFile(name, in: current, O_RDONLY | O_DIRECTORY)
    }
    lastDirectory = (path, current)
    return current
  }

  /// - Returns: false if the name is taken.
  private func move(_ staged: String, toFree name: String, in directory: OpenFile) throws(FileError) -> Bool {
    if shim_rename_exclusive(AT_FDCWD, staged, directory.descriptor, name) == 0 { return true }
    // NFS has no exclusive rename, but a link never replaces a file either.
    if errno == EINVAL || errno == ENOSYS, linkat(AT_FDCWD, staged, directory.descriptor, name, 0) == 0 {
      unlink(staged)
      return true
    }
    guard errno == EEXIST else { throw FileError(code: errno) }
    return false
  }

  private func occupant(
    of name: String, in directory: OpenFile, _ complete: StagedFile.Complete, isTagged: Bool
  ) -> Occupant {
    guard let file = try? OpenFile(name, in: directory, O_RDONLY | O_NONBLOCK), let status = try? file.status(),
      status.st_mode & S_IFMT == S_IFREG
    else { return .foreign }
    var owner = [UInt8](repeating: 0, count: complete.target.owner.id.utf8.count)
    let hasOwner = fgetxattr(file.descriptor, Self.attribute, &owner, owner.count) == owner.count
    if hasOwner, complete.target.owner.aliases.contains(String(decoding: owner, as: UTF8.self)) {
      return .own(marker: nil)
    }
    // The other URL may replace its file later, so a download that can choose its name does not share one.
    if hasOwner, complete.target.path.isDerived { return .foreign }
    let digest = Digest()
    guard status.st_size == complete.size || !isTagged, (try? file.hash(0..<status.st_size, into: digest)) != nil else {
      return .foreign
    }
    let sha256 = digest.finish()
    for owner in complete.target.owner.aliases where !isTagged {
      let marker = Self.marker(owner, complete.target.path.path(of: name), sha256: sha256)
      if faccessat(root.descriptor, marker, F_OK, 0) == 0 { return .own(marker: marker) }
    }
    return sha256 == complete.sha256 ? .identical : .foreign
  }

  private static func marker(_ owner: String, _ path: String, sha256: String) -> String {
    "\(markers)/\(Digest.identifier(owner, path, sha256))"
  }

  /// A marker that a crash loses can only make a later download refuse to replace the file, so it is not synced.
  private func createMarker(_ marker: String) throws(FileError) {
    mkdirat(root.descriptor, Self.markers, 0o777)
    _ = try OpenFile(marker, in: root, O_WRONLY | O_CREAT)
  }
}
