internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net
internal import Pagination

/// An `http` task with `next`: requests one page, and adds the task for the following one.
enum PageFetch {
  /// Nil for a task without `next`.
  static func prepare(_ arguments: HTTPArguments) -> PreparedTask? {
    guard let paginator = arguments.paginator else { return nil }
    return PreparedTask(
      isRepeatable: arguments.isRepeatable, boundsDepth: true, waitsForPlace: true, authority: arguments.host
    ) { context in
      do { return try await run(arguments, paginator, context) } catch var failure as TaskFailure {
        failure.message = "page \(paginator.argument.pageNumber): \(failure.message)"
        throw failure
      }
    }
  }

  private static func run(_ arguments: HTTPArguments, _ paginator: Paginator, _ context: TaskContext) async throws
    -> JSONValue
  {
    // Without a batch, this fails before anything is sent.
    let additions = try context.additions()
    let response = try await HTTPTask.response(arguments, context, body: arguments.bodyUse)
    return try await HTTPTask.withinBudget(response, context) {
      let extracted = try await arguments.extraction?.fields(of: response, context)
      let text = extracted == nil ? try await BodyText.read(response, isJSON: true, context) : nil
      let masks = context.run.shared.masks
      let decide: @Sendable () -> Result<PageOutcome, TaskFailure> = {
        Result { () throws(TaskFailure) in
          let document =
            extracted != nil ? extracted : try Self.document(text ?? response.body, response, arguments, paginator)
          let page = PageResponse(
            status: response.status, url: response.url, headers: response.headers, body: response.body,
            document: document)
          return paginator.outcome(of: page, listing: .random(in: 0 ... .max)) { text in
            masks.contains { $0.matches(text) }
          }
        }
      }
      let outcome: PageOutcome
      if response.body.count > Limits.answerReadAtOnce, let reader = context.runner.reader {
        outcome = try await reader.run(on: context.runner.loop, decide).get()
      } else {
        outcome = try decide().get()
      }
      if let error = outcome.error {
        throw TaskFailure(.assertion, "the response has an error instead of rows: \(error)", isRetryable: true)
      }
      if let child = outcome.child { try additions.add(child) }
      for reason in outcome.skipped { additions.skip(outcome.skipKey(for: reason), reason: reason) }
      let fields = JSONValue.object { fields in
        outcome.write(into: &fields)
        if outcome.hasBody { extracted?.forEachMember { fields.member($0.string, $1) } }
      }
      return try await HTTPTask.value(response, outcome.hasBody ? arguments : arguments.withoutBody, fields, context)
    }
  }

  /// Nil if the body is not JSON and need not be.
  private static func document(
    _ text: [UInt8], _ response: HTTPClientResponse, _ arguments: HTTPArguments, _ paginator: Paginator
  ) throws(TaskFailure) -> JSONValue? {
    if paginator.isPastEnd(status: response.status) || text.allSatisfy({ $0 <= 0x20 }) { return nil }
    // A login page that comes twice must not pass for a repeated last page.
    let isRequired = paginator.argument.needsDocument || arguments.wants.contains(.json)
    return isRequired ? try HTTPTask.json(text, response, arguments) : try? JSONValue.parse(text)
  }
}
