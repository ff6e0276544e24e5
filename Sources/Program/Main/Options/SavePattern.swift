import Flags
import JSON
import Loop

extension AnyFlag {
  static let save = Flag(
    "save", .value("PATH"), "stream each body to a file: DIR/, 'img/{{name}}' or s3://bucket/prefix/", group: .common,
    rank: 4, env: .read)
  static let sha256 = Flag(
    "sha256", .value("'{{COLUMN}}'"), "with --save: the checksum that each file must have", group: .requests, rank: 7,
    env: .ignored)
  /// `IGNAREO_STORE` declares a node's stores.
  static let store = Flag(
    "store", .value("NAME"), "with --save or --cache on a cluster: a store that its nodes declare", group: .cluster,
    rank: 4, env: .ignored)
}

/// Parses `--save` and `--store`: the store (a named directory or S3 bucket) that response bodies are saved to, and
/// their path in it. The path may contain `{{placeholders}}`.
///
/// An embedded run executes tasks inside this process instead of on a cluster.
struct SavePattern: Sendable {
  let store: String
  /// The store's location in an embedded run: the directory part of `--save` before any placeholder. Nil on a cluster,
  /// whose nodes declare their stores.
  let location: String?
  private let path: String
  /// Whether the result also contains the saved body, which `--rows` needs.
  private let keepsBody: Bool
  private let sha256: String?

  init?(_ flags: ScannedFlags, isEmbedded: Bool, keepsBody: Bool = false) throws(UsageError) {
    guard var pattern = flags.text(.save) else {
      if flags.has(.store), isEmbedded {
        let flag = flags.has(.cache) ? "--cache" : "--save"
        throw flags.error(.store, "names a cluster's store; here, \(flag) DIR/ is enough")
      }
      if flags.has(.store), !flags.has(.cache) { throw flags.error(.store, "needs --save, such as --save img/") }
      if flags.has(.sha256) { throw flags.error(.sha256, "verifies a download, so it needs --save") }
      return nil
    }
    if flags.has(.sha256), ExtractFlag.wantsMarkdown(flags) {
      throw flags.error(.sha256, "cannot be used with --markdown, which changes the file")
    }
    self.keepsBody = keepsBody
    sha256 = flags.text(.sha256)
    guard isEmbedded else {
      guard let store = flags.text(.store) else {
        throw flags.error(.save, "on a cluster needs --store NAME, which nodes declare with --store NAME=DIR")
      }
      self.store = store
      location = nil
      path = pattern
      return
    }
    // A bare `s3://bucket` or an existing directory needs no trailing slash.
    let isBucket = pattern.hasPrefix("s3://") && !pattern.dropFirst(5).contains("/")
    if isBucket || !pattern.hasSuffix("/") && (try? FileStatus(at: pattern).isDirectory) == true {
      pattern += "/"
    }
    // Split the pattern into the store's location and the path, at the last slash before any placeholder.
    let literal = pattern[..<(pattern.firstRange(of: "{{")?.lowerBound ?? pattern.endIndex)]
    let pathStart = literal.lastIndex(of: "/").map(pattern.index(after:)) ?? pattern.startIndex
    store = flags.text(.store) ?? "local"
    location = pathStart == pattern.startIndex ? "./" : String(pattern[..<pathStart])
    path = String(pattern[pathStart...])
  }

  var isDirectory: Bool { path.isEmpty || path.hasSuffix("/") }

  /// The fixed path to which every task would save; nil if the path is a directory or has a placeholder.
  var singleName: String? { isDirectory || path.contains("{{") ? nil : path }

  /// The `save` argument of the `http` task.
  var argument: JSONValue {
    .object {
      $0.member("store", store)
      $0.member("path", path)
      if keepsBody { $0.member("keep_body", true) }
      $0.member("sha256", ifPresent: sha256)
    }
  }
}
