internal import CLinux
internal import Digests
internal import Fetch
internal import Glibc
internal import Net

/// Gives synced files their names for one group commit, and replaces no file but a download's own. All calls block.
///
/// The owner is an extended attribute of the file. Without those, an empty marker file is named after a hash of the
/// owner, the path and the content, so it stops matching if anything else replaces the file.
struct Publisher {
  private enum Occupant {
    case own(markers: [String])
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
    var names = path.knownNames
    // A URL keeps the fallback name of an earlier run, even if a better name has become free.
    if let kept = names.indices.dropFirst().last(where: { faccessat(directory.descriptor, names[$0], F_OK, 0) == 0 }) {
      names.insert(names.remove(at: kept), at: 0)
    }
    // A file that has a shared name already keeps it.
    if let shared = complete.target.sharedName, faccessat(directory.descriptor, shared, F_OK, 0) != 0 {
      names.removeAll { $0 == shared }
    }
    for name in names {
      if try !move(complete.stagedPath, toFree: name, in: directory) {
        switch occupant(of: name, in: directory, complete, isTagged: isTagged) {
        case .foreign: continue
        case .identical: return (path.path(of: name), false)
        case .own(let markers):
          try FileError.check(renameat(AT_FDCWD, complete.stagedPath, directory.descriptor, name))
          for marker in markers { unlinkat(root.descriptor, marker, 0) }
        }
      }
      for owner in complete.target.owner.hashes where !isTagged {
        try createMarker(Self.marker(owner, path.path(of: name), sha256: complete.sha256))
      }
      return (path.path(of: name), true)
    }
    throw complete.target.conflict
  }

  /// As `Store.start(ofFileAt:_:)`.
  func start(ofFileAt target: SaveTarget) -> [UInt8]? {
    let directory = try? target.path.directories.reduce(root) { try OpenFile($1, in: $0, O_RDONLY | O_DIRECTORY) }
    for name in target.path.knownNames.reversed() {
      guard let directory, let (file, size) = Self.regularFile(name, in: directory) else { continue }
      let isOwn =
        Self.owner(of: file).map(target.owner.owns)
        ?? (faccessat(root.descriptor, Self.markers, F_OK, 0) == 0
          && !markers(of: name, target, sha256: Self.sha256(of: file, size: size) ?? "").isEmpty)
      guard isOwn else { continue }
      return [UInt8](unsafeUninitializedCapacity: StoreLimits.sniffedBytes) {
        $1 = max(0, pread(file.descriptor, $0.baseAddress, StoreLimits.sniffedBytes, 0))
      }
    }
    return nil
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
    guard let (file, size) = Self.regularFile(name, in: directory) else { return .foreign }
    if let owner = Self.owner(of: file) {
      if complete.target.owner.owns(owner) { return .own(markers: []) }
      // The other URL may replace its file later, so a download that can choose its name does not share one.
      if complete.target.path.isDerived { return .foreign }
    }
    guard size == complete.size || !isTagged, let sha256 = Self.sha256(of: file, size: size) else { return .foreign }
    let markers = isTagged ? [] : markers(of: name, complete.target, sha256: sha256)
    return !markers.isEmpty ? .own(markers: markers) : sha256 == complete.sha256 ? .identical : .foreign
  }

  private static func regularFile(_ name: String, in directory: OpenFile) -> (file: OpenFile, size: Int)? {
    guard let file = try? OpenFile(name, in: directory, O_RDONLY | O_NONBLOCK), let status = try? file.status(),
      status.st_mode & S_IFMT == S_IFREG
    else { return nil }
    return (file, status.st_size)
  }

  private static func owner(of file: OpenFile) -> String? {
    var owner = [UInt8](repeating: 0, count: FileOwner.idBytes)
    let count = fgetxattr(file.descriptor, attribute, &owner, owner.count)
    return count > 0 ? String(decoding: owner[..<count], as: UTF8.self) : nil
  }

  private static func sha256(of file: OpenFile, size: Int) -> String? {
    let digest = Digest()
    return (try? file.hash(0..<size, into: digest)).map { digest.finish() }
  }

  /// Those that exist, and make the file the target's own.
  private func markers(of name: String, _ target: SaveTarget, sha256: String) -> [String] {
    target.owner.aliases.map { Self.marker($0, target.path.path(of: name), sha256: sha256) }
      .filter { faccessat(root.descriptor, $0, F_OK, 0) == 0 }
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
