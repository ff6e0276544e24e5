import Clockwork
import JSON
import Testing

@testable import Flow

/// A stand-in for the validation rules of the `http` task. It has the field names, and only the two rules that these
/// tests violate.
var rules: RequestRules {
  RequestRules(
    fields: [
      "url", "method", "headers", "body", "json", "form", "timeout_s", "follow_redirects", "max_redirects",
      "max_body_bytes", "proxy", "verify_tls", "expect_status", "want",
    ]
  ) { arguments in
    if arguments["url"]?.string?.hasPrefix("http://") != true { return ("/url", "/url must be a URL") }
    if let time = arguments["timeout_s"], time.double == nil { return ("/timeout_s", "/timeout_s must be a number") }
    return nil
  }
}

func plan(_ text: String) throws -> FlowPlan { try FlowPlan(try JSONValue.parse(text), rules: rules) }

/// Compiles a flow that runs `step` after one GET request. The step can use `page` (the response to that request), `n`
/// (7) and `word` ("hey").
func plan(step: String, returning value: String = "null") throws -> FlowPlan {
  try plan(
    #"{"vars":{"n":7,"word":"hey"},"steps":[{"get":"http://h/","as":"page"},\#(step)],"return":\#(value)}"#)
}

/// Runs a flow's state machine in virtual time with scripted responses, without an event loop, sockets or a real clock.
struct FlowRun {
  enum Response {
    case body(String, status: Int = 200, type: String? = nil)
    case failure(FlowFailure)
    /// The attempt times out while the request is in flight.
    case outOfTime
  }

  private(set) var requests: [FlowRequest] = []
  /// When each request was made, in seconds since the flow started.
  private(set) var times: [Double] = []
  /// The duration of each sleep, in seconds.
  private(set) var sleeps: [Double] = []
  private(set) var children: [FlowChild] = []
  private(set) var value: JSONValue?
  private(set) var failure: FlowFailure?
  private var now = Instant.zero
  /// The wall-clock time when the flow starts: 2026-01-02T03:04:05.678Z.
  private static let startDate = Timestamp(milliseconds: 1_767_323_045_678)

  /// Runs `plan` to its end. Each request takes `latency` seconds. The closure returns the response for a request and
  /// its zero-based index.
  init(_ plan: FlowPlan, latency: Double = 0, _ response: (FlowRequest, Int) -> Response = { _, _ in .body("") }) {
    var machine = FlowMachine(plan, seed: 7)
    switch run(&machine, latency, response) {
    case .success(let done): value = done
    case .failure(let failed): failure = failed
    }
  }

  private mutating func run(
    _ machine: inout FlowMachine, _ latency: Double, _ response: (FlowRequest, Int) -> Response
  ) -> Result<JSONValue, FlowFailure> {
    var input = FlowMachine.Input.start
    while true {
      let date = Timestamp(milliseconds: Self.startDate.milliseconds + (now - .zero).inNanoseconds / 1_000_000)
      switch machine.handle(input, at: now, date: date) {
      case .request(let request):
        requests.append(request)
        times.append((now - .zero).inSeconds)
        now += .nanoseconds(Int64(latency * 1e9))
        input = Self.input(response(request, requests.count - 1), to: request)
      case .sleep(let end):
        sleeps.append((end - now).inSeconds)
        now = max(now, end)
        input = .woke
      case .waitUntil(let time):
        now += max(.zero, date.duration(to: time))
        input = .woke
      case .add(let child):
        children.append(child)
        input = .woke
      case .rounds(let rounds): input = .joined(run(rounds, latency, response))
      case .done(let done): return .success(done)
      case .failed(let failed): return .failure(failed)
      }
    }
  }

  /// Runs the iterations ("rounds") of a concurrent loop. Starts as many as may run at once, and runs each such group
  /// in reverse order.
  private mutating func run(_ rounds: FlowRounds, _ latency: Double, _ response: (FlowRequest, Int) -> Response)
    -> FlowRounds
  {
    var rounds = rounds
    while case let started = (0..<rounds.concurrency).compactMap({ _ in rounds.next() }), !started.isEmpty {
      for var round in started.reversed() {
        var failure: FlowFailure?
        if case .failure(let failed) = run(&round.machine, latency, response) { failure = failed }
        rounds.finish(round, failure: failure)
      }
    }
    return rounds
  }

  var urls: [String] { requests.map { "\($0.arguments["method"]!.string!) \($0.arguments["url"]!.string!)" } }

  private static func input(_ response: Response, to request: FlowRequest) -> FlowMachine.Input {
    switch response {
    case .outOfTime: return .timedOut("time was up")
    case .failure(let failure): return .failed(failure)
    case .body(let body, let status, let type):
      let wanted = request.arguments["want"]?.elements?.compactMap(\.string) ?? []
      let members = JSONValue.object { object in
        if wanted.contains("status") { object.member("status", status) }
        object.member("url", request.arguments["url"]!)
        object.member("http_version", "1.1")
        if wanted.contains("headers") { object.object("headers") { $0.member("x-left", "12") } }
        if wanted.contains("bytes") { object.member("bytes", body.utf8.count) }
      }
      return .responded(
        FlowResponse(members: members, body: Array(body.utf8), status: status, contentType: type))
    }
  }
}
