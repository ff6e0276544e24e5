import JSON
import Messages

/// The `save` argument of `http`, which writes the response body to a file in a store (a download destination that a
/// node declares).
package struct SaveArgument: Sendable {
  /// Identifies the job (a resumable command) that a download belongs to. The job thus still recognizes its files after
  /// its credentials are rotated.
  package final class Job: Sendable {
    static let schema =
      #"{"type":["object","null"],"properties":{"id":{"type":"string"},"#
      + #""headers":{"type":"array","items":{"type":"string"}}},"required":["id"],"additionalProperties":false}"#

    package let id: String
    /// The lowercased names of the headers that have the same credential in all of the job's tasks.
    package let headers: [String]
    /// The query parameters that hold such a credential. They are listed in `headers` as `?name`, a form that older
    /// nodes accept.
    package var parameters: [String] { headers.filter { $0.first == "?" }.map { String($0.dropFirst()) } }

    init(_ argument: Argument) throws(ArgumentError) {
      var id = String?.none
      var headers = [String]()
      for (name, member) in try argument.members() {
        switch name {
        case "id": id = try member.string()
        case "headers": for header in try member.elements() { headers.append(try header.string().lowercased()) }
        default: throw member.unknown(among: ["id", "headers"])
        }
      }
      guard let id else { throw argument.invalid("needs id: any text that is the same in each run of the job") }
      self.id = id
      self.headers = headers
    }
  }

  /// The members that `save` adds to a result's value.
  package static let fieldNames = ["path", "sha256"]

  package static let sharedNamesKey = "shared_names"

  package let store: String
  /// The path in the store. It is validated when the task runs, so that one bad row does not cause the whole input to
  /// be rejected.
  package private(set) var path = ""
  /// The checksum that the file must have, as written. Validated like `path`.
  package private(set) var sha256: String?
  package private(set) var job: Job?
  /// The file names, derived from the URL, that other downloads of the job also use, perhaps on another node.
  package private(set) var sharedNames: [String] = []
  /// Whether the value also has the `body` or `json` that `want` names.
  private(set) var keepsBody = false
  /// The maximum size of the file.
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
