package import Flags
internal import Loop

/// A node's stores, by name: the directories and S3 buckets that tasks may save files to, and the directories that they
/// may upload files from.
package struct Stores: Sendable {
  package static let flag = Flag(
    "store", .repeated("NAME=DIR"), "where tasks may save files: a directory, or s3://bucket/prefix", env: .read)
  package static let readFlag = Flag(
    "read-store", .repeated("NAME=DIR"), "a directory whose files tasks may upload", env: .read)

  /// Identifies the secrets and the proxy with which requests are sent, for the response cache. Set only for a node
  /// that is embedded in a command and has such a cache, because that node runs only one job.
  package var cacheSource: CacheSource?
  private var stores: [String: any Store] = [:]
  private(set) var readable: [String: ReadableStore] = [:]

  package init() {}

  /// Opens the stores. This blocks while it creates missing directories and reads S3 credentials, so call it off the
  /// event loops or before they are busy.
  ///
  /// - Parameter locations: directories or `s3://bucket/prefix` URLs, by name.
  package init(_ locations: [(key: String, value: String)], readable: [String: ReadableStore] = [:]) throws(UsageError)
  {
    self.readable = readable
    for (name, location) in locations {
      do throws(StoreSetupError) { stores[name] = try Self.open(location, as: name) } catch {
        throw UsageError(origin: "store \(name)", reason: error.message)
      }
    }
  }

  /// Returns the readable stores that `flag` declares as `NAME=DIR`.
  package static func readable(_ flags: ScannedFlags, _ flag: AnyFlag) throws(UsageError) -> [String: ReadableStore] {
    var readable: [String: ReadableStore] = [:]
    for (name, path) in try flags[flag, .pairs] {
      do { _ = try Directory(path) } catch {
        throw flags.error(flag, "'\(path)' is not a readable directory: \(error.reason)")
      }
      readable[name] = ReadableStore([.directory(path)])
    }
    return readable
  }

  package var names: [String] { stores.keys.sorted() }
  var directories: [(name: String, path: String)] {
    names.compactMap { name in (stores[name] as? DirectoryStore).map { (name, $0.root) } }
  }
  var readableNames: [String] { readable.keys.sorted() }

  subscript(name: String) -> (any Store)? { stores[name] }

  private static func open(_ location: String, as name: String) throws(StoreSetupError) -> any Store {
    if location.hasPrefix("s3://") { return try S3Store(location) }
    guard !location.isEmpty, location.firstRange(of: "://") == nil else {
      throw StoreSetupError("must be a directory or s3://bucket/prefix")
    }
    return try DirectoryStore(location, named: name)
  }
}
