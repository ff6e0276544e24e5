internal import HTML
internal import JSON
internal import Pattern
internal import Substitution

/// One validated step of a flow (a task that runs a scripted sequence of HTTP requests). A `Template` is a JSON value
/// with `{{name}}` placeholders, and a round is one iteration of a loop.
struct Step: Sendable {
  enum Action: Sendable {
    case request(RequestStep)
    /// Repeats the request at the interval `every` until the condition holds. `within` is the timeout; if it is nil,
    /// only the attempt's timeout applies.
    case poll(RequestStep, until: Condition, every: WaitTime, within: WaitTime?)
    case extract([Extraction])
    case set([(name: String, value: Template)])
    case sleep(WaitTime)
    /// Waits until an RFC 3339 time.
    case waitUntil(Template)
    case assert(Condition, message: [Template.Piece]?)
    case links(LinksStep)
    /// Appends each value to the named list.
    case collect([(name: String, value: Template)])
    /// Adds a task to the flow's batch.
    case add(AddStep)
    /// A concurrent `for_each` (one with `at_once`). The steps of the loop body follow this step.
    case rounds(RoundsStep)
    case control(Control)
  }

  /// The JSON pointer of the step within the flow's arguments, such as `/steps/3`.
  let pointer: String
  /// The JSON key that determines the step's kind, such as `get` or `extract`.
  let verb: String
  let action: Action

  /// The request that the step sends or polls, if any.
  var request: RequestStep? {
    switch action {
    case .request(let request), .poll(let request, _, _, _): request
    case .extract, .set, .sleep, .waitUntil, .assert, .links, .collect, .add, .rounds, .control: nil
    }
  }
}

/// An HTTP request with placeholders to fill in.
struct RequestStep: Sendable {
  enum Verb: String, CaseIterable, Sendable {
    case get, post, put, patch, delete, head

    /// Whether the method is read-only (RFC 9110, section 9.2.1).
    var isSafe: Bool { self == .get || self == .head }
    /// Whether repeating the request has the same effect as sending it once (RFC 9110, section 9.2.2).
    var isIdempotent: Bool { self != .post && self != .patch }
  }

  let verb: Verb
  /// The variable that stores the response, if any.
  let name: String?
  /// The arguments of the `http` task type, starting with the URL.
  let fields: [(name: String, value: Template)]
  /// The parts of the response that the step's `want` field selects. If nil, the flow may refer to any part.
  let wanted: Set<ResponseMember>?
  /// The JSON pointer of the request, such as `/steps/3` or `/steps/3/poll`.
  let pointer: String
  /// The step's `repeatable` field, which overrides its method.
  let declaredRepeatable: Bool?

  /// Whether the request is safe to send twice. Any other request is a write.
  var isRepeatable: Bool { declaredRepeatable ?? verb.isIdempotent }
  /// Whether the request counts as a side effect of the flow.
  var hasEffect: Bool { !(declaredRepeatable ?? verb.isSafe) }

  /// Whether the step fails if the response body is not valid JSON.
  var mustBeJSON: Bool { wanted?.contains(.json) ?? false }
}

/// The jumps that `if`, `for_each` and `repeat` compile to. All steps are in one flat list, and a jump target is an
/// index into that list.
enum Control: Sendable {
  case jump(to: Int)
  case jumpUnless(Condition, to: Int)
  /// Starts a `for_each` over the list, or a `repeat` if the list is nil.
  case enter(Template?)
  /// Assigns the next element to the loop variable, or jumps to `exit` after the last element.
  case nextElement(as: String, exit: Int)
  /// Jumps back to `start` unless the condition holds. Fails when the maximum number of rounds is reached.
  case repeatUnless(Condition, maxRounds: Int, start: Int)
}

/// A `for_each` whose rounds run concurrently.
struct RoundsStep: Sendable {
  let list: Template
  /// The name of the loop variable.
  let name: String
  /// The maximum number of concurrent rounds.
  let atOnce: Int
  /// The index of the step after the loop.
  let end: Int
  /// The variables that are local to each round. Any other list that a round appends to belongs to the flow.
  let locals: Set<String>
}

/// A step that stores the links of an HTML response in the variable `name`.
struct LinksStep: Sendable {
  let name: String
  /// References to the response's body and to its URL, which is the base of relative links.
  let body: Reference
  let url: Reference
  /// If set, only links with this prefix are included.
  let within: [Template.Piece]?
}

/// Extracts a value from a variable into the variable `name`. An optional JSON pointer is part of `reference`.
struct Extraction: Sendable {
  enum Search: Sendable {
    /// Extracts the first capture group, or the whole match if the pattern has no groups.
    case regex(Pattern)
    /// `text` is the selector as written. `page` refers to the URL that the selector's `::url()` resolves links
    /// against.
    case css(Selector, text: String, page: Reference?)
  }

  let name: String
  let reference: Reference
  let search: Search?
  /// Whether the result is the list of all matches, which may be empty, instead of the first match.
  let takesAll: Bool
}

/// A duration in seconds, which may be a constant or a placeholder.
struct WaitTime: Sendable {
  let template: Template
  let range: ClosedRange<Duration>
  /// The field's name for error messages, such as `sleep_s`.
  let field: String
}
