package import Flags

/// The directories and buckets that a node's tasks may write to, by name.
package struct Stores: Sendable {
  package static let flag = Flag(
    "store", .repeated("NAME=DIR"), "where tasks may save files: a directory, or s3://bucket/prefix")

  private var stores: [String: any Store] = [:]

  package init() {}

  /// Creates missing directories and reads S3 credentials, so call it off the event loops or before they are busy.
  ///
  /// - Parameter locations: directories or `s3://bucket/prefix` URLs, by name.
  package init(_ locations: [(key: String, value: String)]) throws(UsageError) {
    for (name, location) in locations {
      do throws(StoreSetupError) { stores[name] = try Self.open(location, as: name) } catch {
        throw UsageError(origin: "store \(name)", why: error.message)
      }
    }
  }

  package var names: [String] { stores.keys.sorted() }

  subscript(name: String) -> (any Store)? { stores[name] }

  private static func open(_ location: String, as name: String) throws(StoreSetupError) -> any Store {
    if location.hasPrefix("s3://") { return try S3Store(location) }
    guard !location.isEmpty, location.firstRange(of: "://") == nil else {
      throw StoreSetupError("must be a directory or s3://bucket/prefix")
    }
    return try DirectoryStore(location)
  }
}
