import JSON
import Job
import Loop
import Net

/// A batch that a command follows to its end, and whose results it may read meanwhile.
struct FollowedBatch: Sendable {
  /// A shorter job writes its output, and warns then, soon enough.
  private static let sampleDelay = Duration.seconds(2)

  private let client: ClusterClient
  private let id: String
  private let view: any JobView
  private let progress: ProgressFollower

  /// - Parameter waitsForDisk: whether an embedded run waits on a full disk instead of ending.
  init(_ client: ClusterClient, _ id: String, _ view: any JobView, waitsForDisk: Bool = true) {
    (self.client, self.id, self.view) = (client, id, view)
    progress = ProgressFollower(client, id, view, waitsForDisk: waitsForDisk)
  }

  /// Follows a batch at the terminal.
  ///
  /// - Parameter output: nil if nobody wants the results.
  /// - Returns: the batch as it ended, as bytes and as values.
  static func end(_ client: ClusterClient, _ id: String, _ choice: OutputChoice, _ output: OutputFile?)
    async throws(Failure) -> (JSONValue, BatchStatus)
  {
    guard let output else { return try await ProgressFollower(client, id, TerminalView()).follow() }
    let view = TerminalView(ResultWriter(choice, output, emit: Terminal.show))
    defer { view.endResults() }
    var end = try await FollowedBatch(client, id, view).end(into: view, isInOrder: choice.needsInputOrder)
    end.1.outputWarnings = view.endResults()
    return end
  }

  func stop(because reason: String) { progress.stop(because: reason) }

  /// Without reading its results.
  ///
  /// - Parameter choice: how they will be written; its fields are checked against the first results.
  func end(checking choice: OutputChoice? = nil) async throws(Failure) -> (JSONValue, BatchStatus) {
    let sampling = choice.map { choice in client.loop.spawn { try await checkFields(of: choice) } }
    defer { sampling?.cancel() }
    // A stream after any possible result stays empty and ends with the batch, which saves waiting for the next poll.
    let waiting = client.loop.spawn {
      let path = "/batches/\(id)/results?follow=true&after=\(Int32.max)"
      try? await client.follow(path, silence: nil) { _ in true }
      progress.wake()
    }
    defer { waiting.cancel() }
    return try await progress.follow(expectsWake: true)
  }

  /// - Parameter settle: if set, it is called when the batch is stopped or the command interrupted, and the results
  ///   that exist after it are still read.
  func end(into sink: any ResultSink, isInOrder: Bool, settle: (@Sendable () async -> Void)? = nil)
    async throws(Failure) -> (JSONValue, BatchStatus)
  {
    let reader = ResultReader(
      client, id, after: 0, isInOrder: isInOrder, validates: view.needsValidation, line: sink.add, pause: sink.flush)
    let reading = client.loop.spawn {
      defer { progress.wake() }
      try await reader.read(follow: true)
    }
    defer { reading.cancel() }
    let end: (JSONValue, BatchStatus)
    do throws(Failure) { end = try await progress.follow(expectsWake: true) } catch {
      guard let settle, Task.isCancelled || error.code == ProgressFollower.stopped else { throw error }
      // In a task of its own, which an interrupt has not cancelled.
      await client.loop.spawn {
        await settle()
        reading.cancel()
        _ = await reading.result
        if view.failure == nil { try? await reader.read(follow: false) }
      }.value
      throw error
    }
    if case .failure(let error) = await reading.join() { throw Failure(wrapping: error) }
    return end
  }

  private func checkFields(of choice: OutputChoice) async throws {
    var columns = FieldWatch(choice.split == nil ? choice.columns ?? [] : [])
    var selectors = SelectorWatch(choice)
    guard columns.isWatching || selectors.isWatching else { return }
    try await client.loop.sleep(for: Self.sampleDelay)
    // Some results, such as a crawl's redirects, count for neither.
    var (lines, budget) = (LineSplitter(), FieldWatch.enough * 2)
    try await client.follow("/batches/\(id)/results?follow=true&status=ok", silence: nil) { chunk in
      try? lines.feed(chunk) { line, _ in
        guard !choice.isCrawl || CrawlSetup(line) == nil, let result = try? JSONValue.parse(line) else { return }
        budget -= 1
        (columns.take(Self.withParsedBody(result)) + selectors.observe(result)).forEach(view.alert)
      }
      return budget > 0 && (columns.isWatching || selectors.isWatching)
    }
  }

  /// A job stores the response to a write as text, and derives `value.json` only when it writes its output.
  private static func withParsedBody(_ result: JSONValue) -> JSONValue {
    guard let value = result["value"], value["json"] == nil,
      let json = value["body"]?.string.flatMap({ try? JSONValue.parse($0) })
    else { return result }
    return result.setting("value", to: value.setting("json", to: json))
  }
}
