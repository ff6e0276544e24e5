import Fetch
import Flags
import Ignareo
import JSON
import Job
import Loop

extension AnyFlag {
  /// A script may use `IGNAREO_CACHE` for itself.
  static let cache = Flag(
    "cache", .value("DIR"), "keep responses here, revalidate them in later runs, and report value.change",
    group: .cache, env: .ignored)
  static let offline = Flag(
    "offline", .boolean, "with --cache: send nothing, and read the stored responses, as when trying selectors",
    group: .cache, env: .ignored)
}

/// The parsed flags `--cache DIR` and `--offline`, which configure a job's HTTP response cache.
///
/// An embedded job runs on a node inside this process instead of on a cluster. A store is a named directory in which a
/// node saves files; the cache lives in a store.
struct CacheFlags: Sendable {
  /// The cache of an embedded job: its directory, and the IDs that keep responses separate by credentials (`account`)
  /// and by secrets and proxy (`source`).
  private struct EmbeddedCache {
    let directory: String
    let account: CacheAccount
    let source: JobSource

    init(_ directory: String, _ submit: SubmitPlan, _ flags: ScannedFlags) {
      let credentials = JobCredentials(submit.request.overrides, submit.source, flags)
      self.directory = directory
      account = CacheAccount(in: directory, credentials)
      source = JobSource(in: directory, credentials, submit.secrets)
    }
  }

  /// The name of the store that holds an embedded job's cache.
  private static let embeddedStore = "ignareo-cache"

  let isOffline: Bool
  /// The value of `cache` in the tasks' arguments.
  let argument: JSONValue
  /// Nil if the job runs on a cluster.
  private let embedded: EmbeddedCache?

  /// Returns nil if `--cache` is not given.
  init?(_ flags: ScannedFlags, _ submit: SubmitPlan, isEmbedded: Bool) throws(UsageError) {
    let isOffline = flags.has(.offline)
    guard let path = flags.text(.cache) else {
      if isOffline { throw flags.error(.offline, "needs --cache DIR, with the responses of an earlier run") }
      return nil
    }
    try Self.check(path, flags, submit)
    if isEmbedded { try Self.checkDirectory(path, flags) }
    let store = isEmbedded ? Self.embeddedStore : try Self.clusterStore(for: path, flags)
    let embedded = isEmbedded ? EmbeddedCache(path, submit, flags) : nil
    self.isOffline = isOffline
    self.embedded = embedded
    argument = .object {
      $0.member("store", store)
      if let embedded { $0.member("account", embedded.account.argument) } else { $0.member("path", path) }
      if isOffline { $0.member("offline", true) }
    }
  }

  /// Identifies the job's secrets and proxy to the embedded node. Nil if the job runs on a cluster.
  var source: CacheSource? { embedded?.source.source }

  /// A notice that the job's credentials, secrets or proxy have changed, or nil if they have not. Only the user knows
  /// whether the new values belong to the same account.
  var rotationNotice: String? {
    guard let embedded, embedded.account.isRotated || embedded.source.isRotated else { return nil }
    let (changed, other) =
      embedded.account.isRotated ? ("credentials", "account") : ("secrets or the proxy", "account or country")
    return "the \(changed) have changed, and keep this job's responses in \(Table.printable(embedded.directory)); "
      + "if they belong to another \(other), use another --cache directory"
  }

  private static func check(_ path: String, _ flags: ScannedFlags, _ submit: SubmitPlan) throws(UsageError) {
    if path.isEmpty || path.contains("://") || path.contains("{{") {
      throw flags.error(.cache, "needs the name of one directory, such as cache/; it cannot be in S3")
    }
    if submit.request.paginates { throw flags.error(.cache, "cannot be used with --next; listings are not cached") }
    if submit.output.extracted.contains(PageChange.field), !flags.has(.each) {
      throw flags.error(.extract, "--cache sets \(PageChange.field) in the value; give the field another name")
    }
  }

  private static func checkDirectory(_ path: String, _ flags: ScannedFlags) throws(UsageError) {
    let isDirectory = try? FileStatus(at: path).isDirectory
    if isDirectory == false { throw flags.error(.cache, "'\(Table.printable(path))' is not a directory") }
    if isDirectory == nil, flags.has(.offline) {
      throw flags.error(.cache, "'\(Table.printable(path))' does not exist; run once without --offline")
    }
  }

  private static func clusterStore(for path: String, _ flags: ScannedFlags) throws(UsageError) -> String {
    guard let store = flags.text(.store) else {
      throw flags.error(
        .cache, "on a cluster needs --store NAME: a directory that all nodes share, and declare with --store NAME=DIR")
    }
    guard !flags.has(.login) else {
      throw flags.error(
        .cache, "cannot be used with --login on a cluster, where each login has its own entries; omit --coordinator")
    }
    // Only validates `path`, by parsing the path of a dummy file inside it.
    do { _ = try SavePath(path + "/file", url: "", owner: "") } catch { throw flags.error(.cache, error.reason) }
    return store
  }

  /// Creates the cache directory of an embedded job.
  ///
  /// - Returns: the name and directory of the store to configure on the embedded node, or nil if the job runs on a
  ///   cluster.
  func openStore() throws(Failure) -> (key: String, value: String)? {
    guard let embedded, case let directory = embedded.directory else { return nil }
    do throws(FileError) {
      if !isOffline {
        try Directory.createWithParents(directory)
        // Restrict only an empty directory, because other users may need to read existing files. The cache's own
        // subdirectories are always private.
        if try Directory.names(in: directory).isEmpty { try Directory(directory).file.restrictToOwner() }
        try embedded.account.record()
        // A failure here is harmless: each run then gets a new source ID, which only causes extra downloads.
        try? embedded.source.record()
      }
    } catch { throw Failure(error, "--cache cannot use the directory \(Table.printable(directory))") }
    return (Self.embeddedStore, directory)
  }

  /// Throws if the task cannot be used with `--cache` or `--offline`.
  func check(_ task: JSONValue, row: Int) throws(Failure) {
    let isRequest = FetchKind(task: task) == .http
    if isRequest, task["args"]?["next"]?.isNull == false {
      throw Failure("--cache: row \(row) has next, and listings are not cached; nothing was sent", status: .usage)
    }
    // Tasks of type `fail` are allowed offline, because they represent invalid input rows.
    guard isOffline, task["task"]?.isString("fail") != true else { return }
    // Offline, only HTTP GET requests are allowed. The method defaults to GET.
    guard !isRequest || task["args"]?["method"]?.string?.uppercased() ?? "GET" != "GET" else { return }
    throw Failure(
      "--offline reads only stored responses, and row \(row) is not a GET; nothing was sent", status: .usage)
  }
}
