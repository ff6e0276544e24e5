import Clockwork
import Flow
import JSON

/// Fuzzes flows (tasks that run a scripted sequence of HTTP requests). The input is a flow, a NUL byte, and the body
/// for every response. A rejected flow must have an error with a JSON pointer to the cause. A running flow must produce
/// only valid JSON, never wait for a time in the past, and name the failing step if it fails.
func fuzzFlow(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  guard let arguments = try? JSONValue.parse(bytes.prefix { $0 != 0 }) else { return 0 }
  do throws(FlowRefusal) {
    let plan = try FlowPlan(arguments, rules: rules)
    run(plan, body: Array(bytes.drop { $0 != 0 }.dropFirst()))
  } catch {
    require((try? JSONPointer(error.pointer)) != nil, "a refusal's pointer is none: \(error)")
    require(error.message.hasPrefix(error.pointer), "a refusal speaks of another place: \(error)")
    if !error.pointer.isEmpty {
      require(arguments.at(pointer: error.pointer) != nil, "a refusal of what is not there: \(error)")
    }
  }
  return 0
}

/// A stub of the validation of `http` arguments. It checks only that the URL starts with "http" and that the timeout is
/// a number.
private var rules: RequestRules {
  RequestRules(
    fields: [
      "url", "method", "headers", "body", "json", "form", "timeout_s", "max_body_bytes", "expect_status", "want",
    ]
  ) { arguments in
    check(arguments)
    if arguments["url"]?.string?.hasPrefix("http") != true { return ("/url", "/url must be a URL") }
    if let time = arguments["timeout_s"], time.double == nil { return ("/timeout_s", "/timeout_s must be a number") }
    return nil
  }
}

/// Checks that a value is valid JSON. A flow builds its values without passing them through the parser.
private func check(_ written: JSONValue) {
  let read = try? JSONValue.parse(Array(written.bytes), depthLimit: 2 * JSONLimits.depth)
  require(read?.bytes.count == written.bytes.count, "a flow writes what is no JSON: \(written)")
}

private func run(_ plan: FlowPlan, body: [UInt8]) {
  var machine = FlowMachine(plan)
  _ = run(&machine, body: body)
}

/// - Returns: the flow's outcome, or nil if the flow has not finished within the iteration limit.
private func run(_ machine: inout FlowMachine, body: [UInt8]) -> Result<Void, FlowFailure>? {
  var input = FlowMachine.Input.start
  var now = Instant.zero
  // Limit the iterations, because a polling step may repeat forever.
  for iteration in 0..<40 {
    switch machine.handle(input, at: now) {
    case .request(let request):
      check(request.arguments)
      require(request.arguments["url"] != nil && request.arguments["want"]?.elements != nil, "a request of nothing")
      require(request.deadline.map { $0 >= now } ?? true, "a request that is too late")
      now += .milliseconds(1)
      input =
        iteration % 17 == 16 ? .failed(FlowFailure(.lost, "it broke off")) : .responded(makeResponse(request, body))
    case .sleep(let end):
      require(end >= now, "a sleep that is over")
      now = max(now, end)
      input = iteration % 13 == 12 ? .timedOut("time was up") : .woke
    case .waitUntil: input = .woke
    case .add(let child):
      check(child.task)
      input = .woke
    case .rounds(var rounds):
      for _ in 0..<3 {
        guard var round = rounds.next() else { break }
        guard let end = run(&round.machine, body: body) else { return nil }
        var failure: FlowFailure?
        if case .failure(let failed) = end { failure = failed }
        rounds.finish(round, failure: failure)
      }
      input = .joined(rounds)
    case .done(let value):
      check(value)
      return .success(())
    case .failed(let failure):
      require(failure.message.hasPrefix(failure.pointer) && !failure.pointer.isEmpty, "a failure of no step")
      return .failure(failure)
    }
  }
  return nil
}

private func makeResponse(_ request: FlowRequest, _ body: [UInt8]) -> FlowResponse {
  let wanted = request.arguments["want"]?.elements?.compactMap(\.string) ?? []
  let members = JSONValue.object { object in
    if wanted.contains("status") { object.member("status", 200) }
    if let url = request.arguments["url"] { object.member("url", url) }
    if wanted.contains("headers") { object.object("headers") { $0.member("x-left", "12") } }
    if wanted.contains("bytes") { object.member("bytes", body.count) }
  }
  return FlowResponse(members: members, body: body)
}
