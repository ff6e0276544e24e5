import Glibc
import JSON
import Loop

/// A batch that a command follows to its end, its results into a file meanwhile.
struct FollowedBatch: Sendable {
  private let client: ClusterClient
  private let id: String

  init(_ client: ClusterClient, _ id: String) { (self.client, self.id) = (client, id) }

  /// Without reading its results.
  func end() async throws(Failure) -> (JSONValue, BatchStatus) {
    let progress = ProgressFollower(client, id)
    // A stream after any possible result stays empty and ends with the batch, which saves waiting for the next poll.
    let waiting = client.loop.spawn { [client, id] in
      let path = "/batches/\(id)/results?follow=true&after=\(Int32.max)"
      try? await client.follow(path, silence: nil) { _ in true }
      progress.wake()
    }
    defer { waiting.cancel() }
    return try await progress.follow(expectsWake: true)
  }

  /// - Parameters:
  ///   - output: nil where nobody wants the results.
  ///   - settle: if set, it is called when the batch is stopped or the command interrupted, and the results that exist
  ///     after it are still written.
  /// - Returns: the batch as it ended, as bytes and as values.
  func end(_ choice: OutputChoice, _ output: OutputFile?, settle: (@Sendable () async -> Void)? = nil)
    async throws(Failure) -> (JSONValue, BatchStatus)
  {
    // A bar and results cannot share a terminal.
    let isShared = output?.isStandardOutput == true && isatty(STDOUT_FILENO) == 1
    let progress = ProgressFollower(client, id, draws: Terminal.errorIsTerminal && !isShared)
    guard let output else { return try await progress.follow(expectsWake: false) }
    let writer = ResultWriter(choice, output)
    let reader = ResultReader(
      client, id, after: 0, isInOrder: choice.needsInputOrder, validates: writer.parsesLines, line: writer.add,
      pause: writer.flush)
    let reading = client.loop.spawn {
      defer { progress.wake() }
      try await reader.read(follow: true)
    }
    defer {
      reading.cancel()
      writer.end()
    }
    let end: (JSONValue, BatchStatus)
    do throws(Failure) { end = try await progress.follow(expectsWake: true) } catch {
      guard let settle, Task.isCancelled || error.code == ProgressFollower.stopped else { throw error }
      // In a task of its own, which an interrupt has not cancelled.
      await client.loop.spawn {
        await settle()
        reading.cancel()
        _ = await reading.result
        try? await reader.read(follow: false)
      }.value
      throw error
    }
    let outcome = await withTaskCancellationHandler {
      await reading.result
    } onCancel: {
      reading.cancel()
    }
    if case .failure(let error) = outcome { throw (error as? Failure) ?? Failure("\(error)") }
    return end
  }
}
