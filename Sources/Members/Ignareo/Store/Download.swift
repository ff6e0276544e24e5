internal import Digests
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net

/// An `http` task with the argument `save`.
enum Download {
  /// Nil if the task saves nothing.
  static func prepare(_ arguments: HTTPArguments) -> PreparedTask? {
    guard let save = arguments.save else { return nil }
    var task = PreparedTask(
      isRepeatable: arguments.isRepeatable, boundsDepth: true, waitsForPlace: true, authority: arguments.host
    ) {
      try await run(arguments, save, $0).value
    }
    // No total limit suits files of any size. The request's idle timeout ends a stalled download.
    task.timeout = Limits.longestTimeout
    return task
  }

  static func run(
    _ arguments: HTTPArguments, _ save: SaveArgument, _ context: TaskContext, capture: PageCapture? = nil
  ) async throws -> (response: HTTPClientResponse, value: JSONValue) {
    guard let store = context.runner.stores[save.store] else {
      throw TaskFailure(
        .badArguments, "/save/store: this node has no store '\(save.store)'; start it with --store \(save.store)=DIR",
        pointer: "/save/store")
    }
    let target = try target(of: arguments, save, masks: context.run.shared.masks)
    do {
      return try await download(arguments, to: store.destination(for: target, context), capture, context)
    } catch is S3Upload.KeyWasTaken where context.run.shared.saysRepeatable ?? arguments.isRepeatable {
      return try await download(arguments, to: store.destination(for: target, context), capture, context)
    }
  }

  /// The path is checked here and not in `prepare`, so that one bad row does not refuse the whole input.
  private static func target(of arguments: HTTPArguments, _ save: SaveArgument, masks: [SecretMask]) throws(TaskFailure)
    -> SaveTarget
  {
    let request = arguments.request
    let owner = FileOwner(request, client: arguments.oauth2?.id, masks: masks)
    do {
      return SaveTarget(
        path: try SavePath(save.path, url: request.url, owner: owner.id, layout: save.layout), owner: owner)
    } catch {
      throw TaskFailure(.badArguments, "/save/path \(error.reason)", pointer: "/save/path")
    }
  }

  private static func download(
    _ arguments: HTTPArguments, to destination: any Destination, _ capture: PageCapture?, _ context: TaskContext
  ) async throws -> (HTTPClientResponse, JSONValue) {
    let response: HTTPClientResponse
    let file: SavedFile?
    do { (response, file) = try await ResumingFetch(arguments, to: destination, capture, context).run() } catch {
      await destination.abandon(keepingPartial: (error as? TaskFailure)?.isRetryable ?? true)
      throw error
    }
    if file == nil { await destination.abandon(keepingPartial: false) }
    let wanted = try HTTPTask.value(response, arguments)
    let value = JSONValue.object { value in
      wanted.forEachMember { value.member($0.string, $1) }
      guard let file else { return value.member("path", JSONValue.null) }
      value.member("path", file.path)
      value.member("bytes", file.bytes)
      value.member("sha256", file.sha256)
    }
    return (response, value)
  }
}
