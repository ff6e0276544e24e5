package import Flags

/// The places that a node's tasks may write to, by name.
package struct Stores: Sendable {
  package static let flag = Flag(
    "store", .repeated("NAME=DIR"), "where tasks may save files: a directory, or s3://bucket/prefix")

  package init() {}

  /// - Parameter locations: directories or `s3://bucket/prefix` URLs, by name.
  package init(_ locations: [(key: String, value: String)]) throws(UsageError) {}

  package var names: [String] { [] }
}
