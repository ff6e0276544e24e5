internal import Fetch

/// Describes where a download is saved in a store (a directory or an S3 bucket), and which checksum it must have.
struct SaveTarget: Sendable {
  /// The file's path in the store. If the name is derived from the URL, `path.candidates` lists the preferred name
  /// first, followed by fallback names with a hash suffix.
  let path: SavePath
  /// Identifies the download, so that it replaces only a file that the same request saved earlier.
  let owner: FileOwner
  /// The expected checksum in lowercase hexadecimal, if the task specifies one.
  let sha256: String?
  /// The preferred file name, if other downloads derive the same name from their URLs. Otherwise nil. One of those
  /// downloads may run on another node and take the name there, so this download uses a fallback name even if the
  /// preferred name is free on this node.
  let sharedName: String?
  /// The sizes and hashes of the bodies that the response cache has for this download. An existing file with no
  /// recorded owner (for example, after a copy) belongs to this download if its content matches one of them.
  var cachedContents: [FileContent] = []

  init(_ save: SaveArgument, url: String, owner: FileOwner, layout: SavePath.Layout, isMarkdown: Bool = false)
    throws(TaskFailure)
  {
    do {
      path = try SavePath(
        save.path, url: url, owner: owner.stableHash, formerOwner: owner.formerHash, layout: layout,
        isMarkdown: isMarkdown)
    } catch { throw TaskFailure(.badArguments, "/save/path \(error.reason)", pointer: "/save/path") }
    self.owner = owner
    // `isDerived` means that the name comes from the URL. `plainName` is that name without a hash suffix.
    sharedName = path.isDerived ? path.plainName.flatMap { save.sharedNames.contains($0) ? $0 : nil } : nil
    sha256 = save.sha256.map { String($0.prefix(128).lowercased().filter { $0 != " " }.trimmingPrefix("sha256:")) }
    if let sha256, sha256.utf8.count != 64 || !sha256.utf8.allSatisfy("0123456789abcdef".utf8.contains) {
      throw TaskFailure(.badArguments, "/save/sha256 must have 64 hexadecimal digits", pointer: "/save/sha256")
    }
  }

  /// Throws if `actual` differs from the expected checksum. Call this before the file gets its final name.
  func verify(sha256 actual: String) throws(TaskFailure) {
    guard let sha256, sha256 != actual else { return }
    throw TaskFailure(
      .assertion,
      "'\(path.candidates[0])' was not saved: its sha256 is \(actual), expected \(sha256); check the URL, the "
        + "credentials and the checksum")
  }

  /// The error for a path that belongs to another download. It applies to an explicit path, or if all names that were
  /// derived from the URL are taken.
  var conflict: TaskFailure {
    TaskFailure(
      .assertion,
      "the store already has a different '\(path.candidates[0])' that was not saved from this URL with these headers; "
        + "choose another path, or remove it")
  }
}
