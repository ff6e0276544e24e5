// Sends 400 requests to one host under a limit, and prints how many succeeded.
import Ignareo

let url = CommandLine.arguments[1]
let responses = try await TaskContext.run(limit: CommandLine.arguments[2]) { [url] context in
  let session = context.session()
  return try await context.join((1...400).map { _ in context.spawn { _ in try await session.get(url) } })
}
print(responses.count(where: \.isOK))
