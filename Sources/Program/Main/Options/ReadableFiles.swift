import Fetch
import Flags
import Ignareo
import JSON

extension AnyFlag {
  static let readStore = Flag(
    "read-store", .repeated("NAME[=DIR]"),
    "on a cluster, the store with the files of -T and -F; otherwise a directory that tasks may upload from",
    group: .requests, rank: 6, env: .ignored)
}

/// The files that the embedded node (which runs tasks inside this process when there is no cluster) may upload: those
/// that the command's flags name, and those in its `--read-store` directories.
///
/// A store is a named set of files that tasks may read. A task refers to a file by store name and path.
struct ReadableFiles: Sendable {
  /// The reserved name of the store that holds the files named by flags.
  private static let commandStore = "command"

  let stores: [String: ReadableStore]
  /// Whether `check(_:)` verifies each path. False with `--skip-invalid`, where a missing file fails only its own task.
  private let checksPaths: Bool

  /// Returns the name of the store that the paths of `-T`, `-F` and `-d` refer to.
  static func store(_ flags: ScannedFlags, isEmbedded: Bool) throws(UsageError) -> String? {
    guard !isEmbedded else { return commandStore }
    guard flags.text(.readStore)?.contains("=") != true else {
      throw flags.error(.readStore, "on a cluster takes only the NAME; its nodes declare the directory")
    }
    return flags.text(.readStore)
  }

  init(_ flags: ScannedFlags, uploads: [OptionText]) throws(UsageError) {
    var stores = try Stores.readable(flags, .readStore)
    guard stores[Self.commandStore] == nil else {
      throw flags.error(.readStore, "the name '\(Self.commandStore)' is reserved; choose another")
    }
    // A fixed path permits only that file. A path such as `img/{{name}}.png` permits any path with the same text before
    // and after its placeholders.
    let grants: [ReadableStore.Grant] = uploads.map {
      $0.hasPlaceholders ? .pattern(prefix: $0.literalPrefix, suffix: $0.literalSuffix) : .file($0.literalPrefix)
    }
    if !grants.isEmpty { stores[Self.commandStore] = ReadableStore(grants) }
    self.stores = stores
    checksPaths = !flags.has(.skipInvalid)
  }

  /// Returns whether `file` is a regular file that the node may read.
  func canRead(_ file: StoredFile) -> Bool { (try? stores[file.store]?.check(file.path)) != nil }

  /// Throws if the task uploads a file that the node cannot read.
  func check(_ task: JSONValue) throws(Failure) {
    for file in StoredFile.all(inTask: task) {
      func failure(_ cause: String) -> Failure { Failure(Table.printable("cannot upload '\(file.path)': \(cause)")) }
      guard let store = stores[file.store] else { throw failure("pass --read-store \(file.store)=DIR") }
      // Skip paths that cannot be checked yet: a flow (a task with several requests) may create the file first, and
      // only the node fills in `{{$secret.NAME}}`.
      guard checksPaths, FetchKind(task: task) == .http, !file.path.contains("{{$") else { continue }
      do { try store.check(file.path) } catch { throw failure(error.cause) }
    }
  }
}
