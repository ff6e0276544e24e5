import IgnareoClient
import JSON
import Job
import Loop
import Net

/// Follows a batch until it ends, showing its progress and optionally streaming its results.
///
/// An embedded run executes the batch inside this process instead of on a cluster.
struct FollowedBatch: Sendable {
  /// The delay before results are sampled to check the requested fields. A job that ends sooner needs no early check,
  /// because the same warnings appear when it writes its output.
  private static let sampleDelay = Duration.seconds(2)

  private let client: ClusterClient
  private let id: String
  private let view: any JobView
  private let progress: ProgressFollower

  /// - Parameter waitsForDisk: whether an embedded run waits on a full disk instead of ending.
  init(_ client: ClusterClient, _ id: String, _ view: any JobView, waitsForDisk: Bool = true) {
    self.client = client
    self.id = id
    self.view = view
    progress = ProgressFollower(client, id, view, waitsForDisk: waitsForDisk)
  }

  /// Follows a batch at the terminal.
  ///
  /// - Parameter output: nil if the results are not needed.
  /// - Returns: the batch's final status, both as JSON and parsed.
  static func awaitEnd(_ client: ClusterClient, _ id: String, _ choice: OutputChoice, _ output: OutputFile?)
    async throws(Failure) -> (JSONValue, BatchStatus)
  {
    guard let output else { return try await ProgressFollower(client, id, TerminalView()).follow() }
    let view = TerminalView(ResultWriter(choice, output, emit: Terminal.show))
    defer { view.endResults() }
    var finalStatus = try await FollowedBatch(client, id, view).awaitEnd(into: view, isInOrder: choice.needsInputOrder)
    finalStatus.1.outputWarnings = view.endResults()
    return finalStatus
  }

  func stop(because reason: String) { progress.stop(because: reason) }

  /// Waits for the batch to end, without delivering its results.
  ///
  /// - Parameter choice: the output options that will be used later. If set, the fields that they name are checked
  ///   against the first results, to warn early about typos.
  func awaitEnd(checking choice: OutputChoice? = nil) async throws(Failure) -> (JSONValue, BatchStatus) {
    let sampling = choice.map { choice in client.loop.spawn { try await checkFields(of: choice) } }
    defer { sampling?.cancel() }
    // A result stream that starts past the last possible result stays empty and closes when the batch ends. That
    // signals the end sooner than the next poll would.
    let waiting = client.loop.spawn {
      let path = "/batches/\(id)/results?follow=true&after=\(Int32.max)"
      try? await client.follow(path, idleTimeout: nil) { _ in true }
      progress.wake()
    }
    defer { waiting.cancel() }
    return try await progress.follow(expectsWake: true)
  }

  /// Waits for the batch to end, and streams its results into `sink`.
  ///
  /// - Parameter drain: stops the batch and waits for its requests in flight. If set, it is called when the batch is
  ///   stopped or the command is interrupted. The results that exist when it returns are still read.
  func awaitEnd(into sink: any ResultSink, isInOrder: Bool, drain: (@Sendable () async -> Void)? = nil)
    async throws(Failure) -> (JSONValue, BatchStatus)
  {
    let reader = ResultReader(
      client.coordinator, id, after: 0, isInOrder: isInOrder, validates: view.needsValidation, onResult: sink.add,
      onIdle: sink.flush)
    let reading = client.loop.spawn {
      defer { progress.wake() }
      try await client.read(reader, follow: true)
    }
    defer { reading.cancel() }
    let finalStatus: (JSONValue, BatchStatus)
    do throws(Failure) { finalStatus = try await progress.follow(expectsWake: true) } catch {
      guard let drain, Task.isCancelled || error.code == ProgressFollower.stoppedCode else { throw error }
      // Use a new task, because an interrupt has cancelled the current one.
      await client.loop.spawn {
        await drain()
        reading.cancel()
        _ = await reading.result
        if view.failure == nil { try? await reader.read(follow: false) }
      }.value
      throw error
    }
    if case .failure(let error) = await reading.join() { throw Failure(wrapping: error) }
    return finalStatus
  }

  /// Samples the first successful results, and warns about columns and CSS selectors that match none of them.
  private func checkFields(of choice: OutputChoice) async throws {
    var columns = FieldWatch(choice.split == nil ? choice.columns ?? [] : [])
    var selectors = SelectorWatch(choice)
    guard columns.isWatching || selectors.isWatching else { return }
    try await client.loop.sleep(for: Self.sampleDelay)
    // Read up to twice the needed sample, because both checks ignore some results, such as a crawl's redirects.
    var lines = LineSplitter()
    var budget = FieldWatch.warningThreshold * 2
    try await client.follow("/batches/\(id)/results?follow=true&status=ok", idleTimeout: nil) { chunk in
      try? lines.feed(chunk) { line, _ in
        // Skip a crawl's setup results, such as fetches of robots.txt.
        guard !choice.isCrawl || CrawlSetup(line) == nil, let result = try? JSONValue.parse(line) else { return }
        budget -= 1
        (columns.observe(Self.withParsedBody(result)) + selectors.observe(result)).forEach(view.alert)
      }
      return budget > 0 && (columns.isWatching || selectors.isWatching)
    }
  }

  /// Adds `value.json` to a result that lacks it. A job stores the response to a write request, such as a POST, as
  /// text, and parses it only when writing the output.
  private static func withParsedBody(_ result: JSONValue) -> JSONValue {
    guard let value = result["value"], value["json"] == nil,
      let json = value["body"]?.string.flatMap({ try? JSONValue.parse($0) })
    else { return result }
    return result.setting("value", to: value.setting("json", to: json))
  }
}
