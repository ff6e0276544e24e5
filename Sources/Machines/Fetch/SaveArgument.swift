import JSON
import Messages

/// The argument `save`.
package struct SaveArgument: Sendable {
  /// The members that it adds to a value.
  static let fieldNames = ["path", "sha256"]

  package let store: String
  /// Validated when the task runs, so that one bad row does not refuse the whole input.
  package private(set) var path = ""
  /// Whether the value also has the `body` or `json` that `want` names.
  private(set) var keepsBody = false
  /// Of the file.
  package internal(set) var maxBytes: Int?

  init(_ argument: Argument) throws(ArgumentError) {
    var store: String?
    for (name, member) in try argument.members() {
      switch name {
      case "store": store = try member.string()
      case "path": path = member.value.isNull ? "" : try member.string()
      case "keep_body": keepsBody = member.value.isNull ? false : try member.bool()
      default: throw member.unknown(among: ["store", "path", "keep_body"])
      }
    }
    guard let store else { throw argument.refused("needs store: a name that a node declares with --store") }
    self.store = store
  }

  var isDirectory: Bool { path.isEmpty || path.hasSuffix("/") }
}
