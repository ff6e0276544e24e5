import Flow
package import JSON
import Messages

/// A file to upload from one of a node's readable stores (named directories that tasks may read). It comes from the
/// `body_file` argument, or from the `file` member of an element of `files`.
package struct StoredFile: Sendable {
  package let store: String
  /// Validated by the store.
  package let path: String
  /// The JSON Pointer of the argument that names the file, for error messages.
  package let pointer: String

  /// - Parameter others: further members, which the caller reads.
  init(_ argument: Argument, others: [String] = []) throws(ArgumentError) {
    var store = String?.none
    var path = String?.none
    for (name, member) in try argument.members() where !others.contains(name) {
      switch name {
      case "store": store = try member.string()
      case "path": path = try member.string()
      default: throw member.unknown(among: ["store", "path"] + others)
      }
    }
    guard let store, let path else {
      throw argument.invalid("needs path, and store: a name that a node declares with --read-store")
    }
    self.store = store
    self.path = path
    pointer = argument.pointer
  }

  /// Returns the well-formed file references in the arguments of a request.
  package static func all(in request: JSONValue) -> [StoredFile] {
    let values = [request["body_file"]] + (request["files"]?.elements ?? []).map { $0["file"] }
    return values.compactMap { $0.flatMap { try? StoredFile(Argument($0), others: ["append_name"]) } }
  }

  /// Returns the well-formed file references in an `http` task, or in all requests of a flow (a multi-step task).
  package static func all(inTask task: JSONValue) -> [StoredFile] {
    guard task.bytes.firstMatch(of: keySuffix) != nil, let kind = FetchKind(task: task), let args = task["args"] else {
      return []
    }
    return (kind == .flow ? FlowOutline(args).requests : [args]).flatMap(all(in:))
  }

  /// The end of the keys `file` and `body_file`.
  private static let keySuffix = Array("file\"".utf8)

  var name: String {
    String(decoding: path.utf8.split(separator: UInt8(ascii: "/")).last ?? ""[...].utf8, as: UTF8.self)
  }
}
