import Fetch
import Ignareo
import JSON
import Messages
import Tables

/// Client-side validation of a task before it is submitted.
enum TaskCheck {
  private static let types = Dictionary(uniqueKeysWithValues: TaskTypes.builtIn.sortedTypes.map { ($0.name, $0) })

  /// Returns the reason why the task is invalid, such as an unknown field or argument, or nil if it is valid. Arguments
  /// are checked only for built-in task types, because only the nodes know the other types.
  static func validationError(of task: ArraySlice<UInt8>) -> String? {
    if let reason = TaskMaker.validationError(of: task) { return reason }
    let value = JSONValue(trusted: task)
    guard let type = value["task"]?.string.flatMap({ types[$0] }) else { return nil }
    do throws(TaskFailure) {
      _ = try type.prepare(value["args"].map(Secrets.withDummyValues) ?? .object { _ in })
      return nil
    } catch {
      // A message that starts with `/` begins with a JSON pointer into the arguments.
      return error.message.hasPrefix("/") ? "/args\(error.message)" : "/args: \(error.message)"
    }
  }

  /// Returns a warning if the task is valid but probably a mistake: it has a request body but defaults to GET.
  static func warning(of task: ArraySlice<UInt8>) -> String? {
    let value = JSONValue(trusted: task)
    guard FetchKind(task: value) == .http, let args = value["args"], args["method"] == nil,
      let body = ["json", "form", "files", "body", "body_base64", "body_file"].first(where: { args[$0] != nil })
    else { return nil }
    return "the tasks have a body (\(body)) but use GET: set \"method\":\"POST\" if you meant POST"
  }
}
