internal import JSON
internal import Messages

/// Identifies a worker pool: tasks with the same code and engine share processes.
struct PythonProgram: Hashable, Sendable {
  enum Engine: String, Sendable { case threads, asyncio, gevent }

  /// The SHA-256 hash of an executable Python zip archive that implements the worker protocol.
  let code: String
  let engine: Engine
}

/// Defines the task type `python.call`, and holds the cache of uploaded code that such tasks run.
struct PythonRuntime: Sendable {
  let settings: PythonSettings
  let store: CodeStore

  private static let schema = #"""
    {"type":"object","required":["code"],"properties":{\#
    "code":{"type":"string","pattern":"^[0-9a-f]{64}$","description":"the SHA-256 of code that the batch stores"},\#
    "attachment":{"type":"string","pattern":"^[0-9a-f]{64}$","description":"the same for a pickled function"},\#
    "engine":{"enum":["threads","asyncio","gevent"],"default":"threads"}}}
    """#

  var taskType: TaskType {
    TaskType(
      name: ShippedCode.taskType, summary: "calls a Python function whose code the Python client has sent",
      timeout: .seconds(3600), schema: JSONValue(trusted: Array(Self.schema.utf8)[...])
    ) { arguments throws(TaskFailure) in
      let program = try program(of: arguments)
      return PreparedTask(isRepeatable: false, waitsForSlot: true) { context in
        guard let programs = context.runner.workers.python else {
          throw TaskFailure(.rejected, "Python tasks can run only on a node")
        }
        return try await WorkerTask.run(arguments, of: program, in: programs, isRepeatable: false, context)
      }
    }
  }

  private func program(of arguments: JSONValue) throws(TaskFailure) -> PythonProgram {
    var code: String? = nil
    var attachment: String? = nil
    var engine: PythonProgram.Engine? = .threads
    arguments.forEachMember { key, value in
      switch key {
      case "code": code = value.string
      // An attachment is a pickled function. The empty string makes a value that is not a string fail the check below.
      case "attachment": attachment = value.string ?? ""
      case "engine": engine = value.string.flatMap(PythonProgram.Engine.init)
      default: break
      }
    }
    guard let code, ShippedCode.isHash(code), attachment.map(ShippedCode.isHash) ?? true, let engine else {
      throw TaskFailure(
        .badArguments, "/code must be a SHA-256, and /engine threads, asyncio or gevent; use the Python client",
        pointer: "/code")
    }
    guard store.touch(code), attachment.map(store.touch) ?? true else {
      throw TaskFailure(.rejected, "this node has not received the task's code, which a coordinator uploads first")
    }
    return PythonProgram(code: code, engine: engine)
  }
}
