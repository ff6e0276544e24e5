import Fetch
import Ignareo
import JSON
import Messages
import Tables

/// What can be told of a task before it is sent.
enum TaskCheck {
  private static let types = Dictionary(uniqueKeysWithValues: TaskTypes.builtIn.inOrder.map { ($0.name, $0) })

  /// Why nobody would run it: a field that there is not, or an argument that its type has not; nil for a good one, and
  /// for arguments of types that nodes alone know.
  static func fault(of task: ArraySlice<UInt8>) -> String? {
    if let why = TaskMaker.fault(of: task) { return why }
    let value = JSONValue(trusted: task)
    guard let type = value["task"]?.string.flatMap({ types[$0] }) else { return nil }
    do throws(TaskFailure) {
      _ = try type.prepare(value["args"].map(Secrets.withDummyValues) ?? .object { _ in })
      return nil
    } catch {
      return error.message.hasPrefix("/") ? "/args\(error.message)" : "/args: \(error.message)"
    }
  }

  /// What is allowed and hardly ever meant.
  static func doubt(of task: ArraySlice<UInt8>) -> String? {
    let value = JSONValue(trusted: task)
    guard FetchKind(task: value) == .http, let args = value["args"], args["method"] == nil,
      let body = ["json", "form", "files", "body", "body_base64", "body_file"].first(where: { args[$0] != nil })
    else { return nil }
    return "the tasks have a body (\(body)) but use GET: set \"method\":\"POST\" if you meant POST"
  }
}
