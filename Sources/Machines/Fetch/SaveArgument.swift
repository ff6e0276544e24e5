import JSON
import Messages

/// The argument `save`.
package struct SaveArgument: Sendable {
  /// The job that a download belongs to. Its files stay its own when its credentials are rotated.
  package final class Job: Sendable {
    static let schema =
      #"{"type":["object","null"],"properties":{"id":{"type":"string"},"#
      + #""headers":{"type":"array","items":{"type":"string"}}},"required":["id"],"additionalProperties":false}"#

    package let id: String
    /// In lower case: the headers that have the same credential in all of the job's tasks.
    package let headers: [String]
    /// Such query parameters. They are listed among the headers as `?name`, which released nodes accept.
    package var parameters: [String] { headers.filter { $0.first == "?" }.map { String($0.dropFirst()) } }

    init(_ argument: Argument) throws(ArgumentError) {
      var (id, headers) = (String?.none, [String]())
      for (name, member) in try argument.members() {
        switch name {
        case "id": id = try member.string()
        case "headers": for header in try member.elements() { headers.append(try header.string().lowercased()) }
        default: throw member.unknown(among: ["id", "headers"])
        }
      }
      guard let id else { throw argument.invalid("needs id: any text that is the same in each run of the job") }
      (self.id, self.headers) = (id, headers)
    }
  }

  /// The members that it adds to a value.
  package static let fieldNames = ["path", "sha256"]

  package static let sharedNamesKey = "shared_names"

  package let store: String
  /// Validated when the task runs, so that one bad row does not refuse the whole input.
  package private(set) var path = ""
  /// The checksum that the file must have, as written. Validated like `path`.
  package private(set) var sha256: String?
  package private(set) var job: Job?
  /// The derived names that other downloads of the job have too, perhaps in another node's directory.
  package private(set) var sharedNames: [String] = []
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
      case "sha256": sha256 = member.value.isNull ? nil : member.value.string ?? member.value.text
      case "job": job = member.value.isNull ? nil : try Job(member)
      case Self.sharedNamesKey where !member.value.isNull:
        for name in try member.elements() { sharedNames.append(try name.string()) }
      case Self.sharedNamesKey: break
      default: throw member.unknown(among: ["store", "path", "keep_body", "sha256", "job", Self.sharedNamesKey])
      }
    }
    guard let store else { throw argument.invalid("needs store: a name that a node declares with --store") }
    self.store = store
  }

  package var isDirectory: Bool { path.isEmpty || path.hasSuffix("/") }
}
