// A server that stops its node by cancelling a task group: first during the node's start, and then when it is ready.
import Ignareo

let flags = ["--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0"]
for waitsUntilReady in [false, true] {
  let (readiness, ready) = AsyncStream<Void>.makeStream()
  try await withThrowingTaskGroup(of: Void.self) { [flags] group in
    group.addTask { try await Node.main(arguments: flags) { _ in ready.yield() } }
    if waitsUntilReady { for await _ in readiness { break } }
    group.cancelAll()
    try await group.waitForAll()
  }
  print("stopped")
}
