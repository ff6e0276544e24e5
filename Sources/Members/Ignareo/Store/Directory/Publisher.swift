internal import CLinux
internal import Digests
internal import Fetch
internal import Loop
internal import Net

/// Renames a group of finished, synced downloads from the staging directory to their final paths. All calls block.
///
/// A download's path is either explicit or derived from its URL. A derived path has fallback names with a hash suffix,
/// in case the plain name is taken. A download may replace only a file that it owns, which means that the same request
/// saved the file earlier.
///
/// The owner is stored in an extended attribute of the file. On file systems without extended attributes, an empty
/// marker file records the owner instead. The marker's name is a hash of the owner, the path and the content, so the
/// marker stops matching if anything else replaces the file.
struct Publisher {
  /// Classifies the file that already exists at a destination path.
  private enum Occupant {
    /// The download owns the file and may replace it. `markers` are the marker files to remove afterward.
    case own(markers: [String])
    /// The download does not own the file, but the file already has the downloaded content.
    case identical
    /// The download can neither replace nor reuse the file.
    case foreign
  }

  private static let attribute = "user.ignareo.owner"
  /// The hidden directory that holds the marker files.
  private static let markerDirectory = "\(SavePath.reservedPrefix)-owners"

  private let root: Directory
  /// The most recently opened directory, which the next file is likely to share.
  private var lastDirectory: (path: [String], directory: Directory)?
  /// The directories that have new entries and must be synced.
  private var changedDirectories = SyncGroup()

  init(root path: String) throws(FileError) { root = try Directory(path) }

  /// Stores the owner in an extended attribute of the file. Call this before the file is synced.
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

  /// Moves the file to the first usable name of its target, unless a file with identical content is already there.
  ///
  /// - Parameter isTagged: the result of `tag`. If false, marker files record the owner.
  /// - Returns: the path in the store, and whether the staged file was moved there.
  mutating func publish(_ complete: StagedFile.Complete, isTagged: Bool) throws -> (path: String, wasMoved: Bool) {
    let path = complete.target.path
    let directory = try directory(path.directories)
    changedDirectories.add(directory.file)
    var names = path.knownNames
    // If an earlier run saved this URL under a fallback name, reuse that name, even if a preferred name is now free.
    if let fallbackIndex = names.indices.dropFirst().last(where: { Directory.exists(names[$0], in: directory) }) {
      names.insert(names.remove(at: fallbackIndex), at: 0)
    }
    // `sharedName` is a name that other downloads also derive from their URLs, and one of them may use it on another
    // node. Skip that name, unless a file with that name already exists here.
    if let shared = complete.target.sharedName, !Directory.exists(shared, in: directory) {
      names.removeAll { $0 == shared }
    }
    for name in names {
      // `move(toNew:)` returns false if the name is already taken.
      if try !Directory.move(complete.file.name, toNew: name, in: directory) {
        switch occupant(of: name, in: directory, complete, isTagged: isTagged) {
        case .foreign: continue
        case .identical: return (path.path(of: name), false)
        case .own(let markers):
          try Directory.move(complete.file.name, to: name, in: directory)
          for marker in markers { try? Directory.removeFile(marker, in: root) }
        }
      }
      // A marker file is needed for each of the owner's hashes if the owner could not be stored in an attribute.
      for owner in complete.target.owner.hashes where !isTagged {
        try createMarker(Self.marker(owner, path.path(of: name), sha256: complete.sha256))
      }
      return (path.path(of: name), true)
    }
    throw complete.target.conflict
  }

  /// Returns the first bytes of the existing file that the download would replace, or nil if there is no such file.
  func start(ofFileAt target: SaveTarget) -> [UInt8]? {
    let directory = existingDirectory(of: target)
    for name in target.path.knownNames.reversed() {
      guard let directory, let (file, size) = Self.regularFile(name, in: directory) else { continue }
      // A file without an owner attribute belongs to the download if it is a copy of a cached version, or if a marker
      // file says so.
      let isOwn =
        Self.owner(of: file).map(target.owner.owns)
        ?? (Self.isCopy(file, size: size, of: target)
          || Directory.exists(Self.markerDirectory, in: root)
            && !markers(of: name, target, sha256: Self.sha256(of: file, size: size) ?? "").isEmpty)
      guard isOwn else { continue }
      return (try? file.read(StoreLimits.sniffedBytes, at: 0)) ?? []
    }
    return nil
  }

  /// Returns the download's earlier file and its path in the store, if the file has the given size. A file without an
  /// owner (a copied file, for example) also qualifies, and a `FileClaim` records that this download has adopted it.
  func file(at target: SaveTarget, size: Int) -> (file: File, path: String)? {
    guard let directory = existingDirectory(of: target) else { return nil }
    for name in target.path.knownNames.reversed() {
      guard let existing = Self.regularFile(name, in: directory),
        Self.owner(of: existing.file).map(target.owner.owns) != false
      else { continue }
      guard existing.size == size else { return nil }
      if Self.owner(of: existing.file) == nil { FileClaim(on: existing.file).add(target.owner) }
      return (existing.file, target.path.path(of: name))
    }
    return nil
  }

  private func existingDirectory(of target: SaveTarget) -> Directory? {
    try? target.path.directories.reduce(root) { try Directory($1, in: $0, followsLink: false) }
  }

  /// Makes the new names durable.
  func sync() throws(FileError) { try changedDirectories.sync() }

  /// Opens a directory and creates it if needed. Opens one path component at a time, so that no symbolic link is
  /// followed.
  private mutating func directory(_ path: [String]) throws(FileError) -> Directory {
    if let lastDirectory, lastDirectory.path == path { return lastDirectory.directory }
    var current = root
    for name in path {
      if try Directory.create(name, permissions: StoreLimits.directoryPermissions, in: current) {
        changedDirectories.add(current.file)
      }
      current = try Directory(name, in: current, followsLink: false)
    }
    lastDirectory = (path, current)
    return current
  }

  /// Classifies the existing file `name` for the download `complete`. If the file is identical, also records that this
  /// download has adopted it.
  private func occupant(
    of name: String, in directory: Directory, _ complete: StagedFile.Complete, isTagged: Bool
  ) -> Occupant {
    guard let (file, size) = Self.regularFile(name, in: directory) else { return .foreign }
    if let owner = Self.owner(of: file) {
      if complete.target.owner.owns(owner) { return .own(markers: []) }
      // The file's owner may replace the file later, so a download that has fallback names does not share the file.
      if complete.target.path.isDerived { return .foreign }
    } else if isTagged, Self.isCopy(file, size: size, of: complete.target) {
      // The file has lost its owner attribute, but has the content that this download received earlier. This inference
      // requires a file system with extended attributes. On any other file system, no file has the attribute, and
      // another URL with the same content may own the file through a marker file.
      return .own(markers: [])
    }
    // A file of another size cannot be identical, so its hash is needed only to look for marker files.
    guard size == complete.size || !isTagged, let sha256 = Self.sha256(of: file, size: size) else { return .foreign }
    let markers = isTagged ? [] : markers(of: name, complete.target, sha256: sha256)
    guard markers.isEmpty else { return .own(markers: markers) }
    guard sha256 == complete.sha256 else { return .foreign }
    FileClaim(on: file).add(complete.target.owner)
    return .identical
  }

  /// Whether the file has the content of a response that is cached for this download, and no other download has adopted
  /// the file.
  private static func isCopy(_ file: File, size: Int, of target: SaveTarget) -> Bool {
    let hashes = target.cachedContents.filter { $0.bytes == size }.map(\.sha256)
    return !hashes.isEmpty && FileClaim(on: file).isAvailable(to: target.owner)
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

  /// Returns the existing marker files that show that `target` owns the file.
  private func markers(of name: String, _ target: SaveTarget, sha256: String) -> [String] {
    target.owner.aliases.map { Self.marker($0, target.path.path(of: name), sha256: sha256) }
      .filter { Directory.exists($0, in: root) }
  }

  private static func marker(_ owner: String, _ path: String, sha256: String) -> String {
    "\(markerDirectory)/\(Digest.identifier(owner, path, sha256))"
  }

  /// The marker is not synced, because losing it in a crash only makes a later download refuse to replace the file.
  private func createMarker(_ marker: String) throws(FileError) {
    _ = try? Directory.create(Self.markerDirectory, permissions: StoreLimits.directoryPermissions, in: root)
    _ = try File(marker, [.writeOnly, .create, .noFollow], permissions: StoreLimits.filePermissions, in: root.file)
  }
}
