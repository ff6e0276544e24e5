internal import Fetch

/// Where a download goes, on whose behalf, and which content it must have.
struct SaveTarget: Sendable {
  let path: SavePath
  let owner: FileOwner
  /// In lower case.
  let sha256: String?
  /// A name that it must not take, although it is free here: another node's directory may have it.
  let sharedName: String?
  /// The contents in its cache entry. A file without an owner, as after a copy, is its own if it has one of them.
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
    sharedName = path.isDerived ? path.plainName.flatMap { save.sharedNames.contains($0) ? $0 : nil } : nil
    sha256 = save.sha256.map { String($0.prefix(128).lowercased().filter { $0 != " " }.trimmingPrefix("sha256:")) }
    if let sha256, sha256.utf8.count != 64 || !sha256.utf8.allSatisfy("0123456789abcdef".utf8.contains) {
      throw TaskFailure(.badArguments, "/save/sha256 must have 64 hexadecimal digits", pointer: "/save/sha256")
    }
  }

  /// Call it before the file gets its name.
  func verify(sha256 actual: String) throws(TaskFailure) {
    guard let sha256, sha256 != actual else { return }
    throw TaskFailure(
      .assertion,
      "'\(path.candidates[0])' was not saved: its sha256 is \(actual), expected \(sha256); check the URL, the "
        + "credentials and the checksum")
  }

  /// For an explicit path, or when every derived name is taken too.
  var conflict: TaskFailure {
    TaskFailure(
      .assertion,
      "the store already has a different '\(path.candidates[0])' that was not saved from this URL with these headers; "
        + "choose another path, or remove it")
  }
}
