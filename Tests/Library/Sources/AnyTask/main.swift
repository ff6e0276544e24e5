// A node whose tasks share one login, and use it from unstructured tasks, the main actor and a stream.
import Ignareo

actor Login {
  private var session: Task<Session, any Error>?

  func session(_ context: TaskContext, at shop: String) async throws -> Session {
    let task =
      session
      ?? Task {
        let session = context.session(Session.Options(baseURL: shop))
        try await session.post("/login").checked()
        return session
      }
    session = task
    return try await task.value
  }
}

@MainActor func account(_ session: Session, _ context: TaskContext) async throws -> String {
  try await context.retry(Retry(tries: 2)) { try await session.get("/account").checked().text }
}

func orders(_ session: Session) -> AsyncThrowingStream<String, any Error> {
  AsyncThrowingStream { stream in
    Task {
      do {
        for number in 1...2 { stream.yield(try await session.get("/orders/\(number)").checked().text) }
        stream.finish()
      } catch { stream.finish(throwing: error) }
    }
  }
}

struct Shop: Codable, Sendable { let url: String }

let read = TaskDefinition<Shop, [String]>("read", repeatable: true, summary: "reads an account")
var tasks = TaskTypes.builtIn
tasks.register(read) { [login = Login()] shop, context in
  let session = try await login.session(context, at: shop.url)
  var texts = [try await account(session, context)]
  for try await order in orders(session) { texts.append(order) }
  try await Task { [texts] in try context.add("echo", texts.count, once: "count") }.value
  return texts
}
try await Node.main(tasks)
