internal import CLinux
internal import Digests
internal import Fetch
internal import Loop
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

  private let root: Directory
  private var lastDirectory: (path: [String], directory: Directory)?
  private var changed = SyncGroup()

  init(root path: String) throws(FileError) { root = try Directory(path) }

  /// Call it before the file is synced.
  ///
  /// - Returns: false if the file system has no extended attributes.
  static func tag(_ complete: StagedFile.Complete) throws(FileError) -> Bool {
    let owner = complete.target.owner.id
    let result = fsetxattr(complete.file.descriptor, attribute, owner, owner.utf8.count, 0)
    do { try FileError.check(result, "tag \(complete.file.name)") } catch {
      guard error.isOutOfSpace else { return false }
      throw error
    }
    return true
  }

  /// - Returns: the path in the store, and whether the staged file moved there.
  mutating func publish(_ complete: StagedFile.Complete, isTagged: Bool) throws -> (path: String, wasMoved: Bool) {
    let path = complete.target.path
    let directory = try directory(path.directories)
    changed.add(directory.file)
    var names = path.knownNames
    // A URL keeps the fallback name of an earlier run, even if a better name has become free.
    if let kept = names.indices.dropFirst().last(where: { Directory.exists(names[$0], in: directory) }) {
      names.insert(names.remove(at: kept), at: 0)
    }
    // A file that has a shared name already keeps it.
    if let shared = complete.target.sharedName, !Directory.exists(shared, in: directory) {
      names.removeAll { $0 == shared }
    }
    for name in names {
      if try !Directory.move(complete.file.name, toNew: name, in: directory) {
        switch occupant(of: name, in: directory, complete, isTagged: isTagged) {
        case .foreign: continue
        case .identical: return (path.path(of: name), false)
        case .own(let markers):
          try Directory.move(complete.file.name, to: name, in: directory)
          for marker in markers { try? Directory.removeFile(marker, in: root) }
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
    let directory = existingDirectory(of: target)
    for name in target.path.knownNames.reversed() {
      guard let directory, let (file, size) = Self.regularFile(name, in: directory) else { continue }
      let isOwn =
        Self.owner(of: file).map(target.owner.owns)
        ?? (Self.isCopy(file, size: size, of: target)
          || Directory.exists(Self.markers, in: root)
            && !markers(of: name, target, sha256: Self.sha256(of: file, size: size) ?? "").isEmpty)
      guard isOwn else { continue }
      return (try? file.read(StoreLimits.sniffedBytes, at: 0)) ?? []
    }
    return nil
  }

  /// The download's earlier file if it has this size, and its path in the store. It may have no owner, as after a copy.
  func file(at target: SaveTarget, size: Int) -> (file: File, path: String)? {
    guard let directory = existingDirectory(of: target) else { return nil }
    for name in target.path.knownNames.reversed() {
      guard let found = Self.regularFile(name, in: directory),
        Self.owner(of: found.file).map(target.owner.owns) != false
      else { continue }
      guard found.size == size else { return nil }
      if Self.owner(of: found.file) == nil { FileClaim(on: found.file).add(target.owner) }
      return (found.file, target.path.path(of: name))
    }
    return nil
  }

  private func existingDirectory(of target: SaveTarget) -> Directory? {
    try? target.path.directories.reduce(root) { try Directory($1, in: $0, followsLink: false) }
  }

  /// Makes the new names durable.
  func sync() throws(FileError) { try changed.sync() }

  /// Creates missing directories. It opens one component at a time, so that no symbolic link is followed.
  private mutating func directory(_ path: [String]) throws(FileError) -> Directory {
    if let lastDirectory, lastDirectory.path == path { return lastDirectory.directory }
    var current = root
    for name in path {
      if try Directory.create(name, permissions: StoreLimits.directoryPermissions, in: current) {
        changed.add(current.file)
      }
      current = try Directory(name, in: current, followsLink: false)
    }
    lastDirectory = (path, current)
    return current
  }

  private func occupant(
    of name: String, in directory: Directory, _ complete: StagedFile.Complete, isTagged: Bool
  ) -> Occupant {
    guard let (file, size) = Self.regularFile(name, in: directory) else { return .foreign }
    if let owner = Self.owner(of: file) {
      if complete.target.owner.owns(owner) { return .own(markers: []) }
      // The other URL may replace its file later, so a download that can choose its name does not share one.
      if complete.target.path.isDerived { return .foreign }
    } else if isTagged, Self.isCopy(file, size: size, of: complete.target) {
      // Without attributes, this cannot be told from a file that another URL with the same content has a marker for.
      return .own(markers: [])
    }
    guard size == complete.size || !isTagged, let sha256 = Self.sha256(of: file, size: size) else { return .foreign }
    let markers = isTagged ? [] : markers(of: name, complete.target, sha256: sha256)
    guard markers.isEmpty else { return .own(markers: markers) }
    guard sha256 == complete.sha256 else { return .foreign }
    FileClaim(on: file).add(complete.target.owner)
    return .identical
  }

  /// Whether a file has a content that the cache has stored for this download, and no other has claimed it.
  private static func isCopy(_ file: File, size: Int, of target: SaveTarget) -> Bool {
    let hashes = target.cachedContents.filter { $0.bytes == size }.map(\.sha256)
    return !hashes.isEmpty && FileClaim(on: file).isOpen(to: target.owner)
      && sha256(of: file, size: size).map(hashes.contains) == true
  }

  private static func regularFile(_ name: String, in directory: Directory) -> (file: File, size: Int)? {
    guard let file = try? File(name, [.nonBlocking, .noFollow], in: directory.file), let status = try? file.status(),
      status.isRegular
    else { return nil }
    return (file, status.size)
  }

  private static func owner(of file: File) -> String? { file.text(ofAttribute: attribute) }

  private static func sha256(of file: File, size: Int) -> String? {
    let digest = Digest()
    return (try? digest.update(0..<size, of: file)).map { digest.finish() }
  }

  /// Those that exist, and make the file the target's own.
  private func markers(of name: String, _ target: SaveTarget, sha256: String) -> [String] {
    target.owner.aliases.map { Self.marker($0, target.path.path(of: name), sha256: sha256) }
      .filter { Directory.exists($0, in: root) }
  }

  private static func marker(_ owner: String, _ path: String, sha256: String) -> String {
    "\(markers)/\(Digest.identifier(owner, path, sha256))"
  }

  /// A marker that a crash loses can only make a later download refuse to replace the file, so it is not synced.
  private func createMarker(_ marker: String) throws(FileError) {
    _ = try? Directory.create(Self.markers, permissions: StoreLimits.directoryPermissions, in: root)
    _ = try File(marker, [.writeOnly, .create, .noFollow], permissions: StoreLimits.filePermissions, in: root.file)
  }
}
