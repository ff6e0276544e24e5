internal import HTML
internal import JSON
internal import Pattern
internal import Substitution

/// One step of a flow, checked.
struct Step: Sendable {
  enum Action: Sendable {
    case request(RequestStep)
    /// Requests until the condition holds: every so often, for so long (nil: as long as the attempt lasts).
    case poll(RequestStep, until: Condition, every: WaitTime, within: WaitTime?)
    case extract([Extraction])
    case set([(name: String, value: Template)])
    case sleep(WaitTime)
    /// Until an RFC 3339 time.
    case waitUntil(Template)
    case assert(Condition, message: [Template.Piece]?)
    case links(LinksStep)
    case collect([(name: String, value: Template)])
    case add(AddStep)
    /// A `for_each` with `at_once`. The steps of a round follow it.
    case rounds(RoundsStep)
    case control(Control)
  }

  /// From the flow's arguments, as `/steps/3`.
  let pointer: String
  let verb: String
  let action: Action

  /// The request that it makes, once or often.
  var request: RequestStep? {
    switch action {
    case .request(let request), .poll(let request, _, _, _): request
    case .extract, .set, .sleep, .waitUntil, .assert, .links, .collect, .add, .rounds, .control: nil
    }
  }
}

/// A request with places to fill in, and the name that its answer gets.
struct RequestStep: Sendable {
  enum Verb: String, CaseIterable, Sendable {
    case get, post, put, patch, delete, head

    /// RFC 9110, section 9.2.1: asks for nothing but an answer.
    var isSafe: Bool { self == .get || self == .head }
    /// RFC 9110, section 9.2.2: once or several times has the effect of once.
    var isIdempotent: Bool { self != .post && self != .patch }
  }

  let verb: Verb
  let name: String?
  /// Of `http`, the URL first.
  let fields: [(name: String, value: Template)]
  /// What `want` names; nil: whatever the flow refers to.
  let wanted: Set<ResponseMember>?
  /// `/steps/3`, or `/steps/3/poll`.
  let place: String

  /// Whether an answer that is no JSON is none.
  var mustBeJSON: Bool { wanted?.contains(.json) ?? false }
}

/// What `if`, `for_each` and `repeat` become. Their steps lie flat between these, and a target is an index of a step.
enum Control: Sendable {
  case jump(to: Int)
  case jumpUnless(Condition, to: Int)
  /// Starts a loop over the list, or one without a list.
  case enter(Template?)
  case nextElement(as: String, exit: Int)
  case repeatUnless(Condition, most: Int, start: Int)
}

struct RoundsStep: Sendable {
  let list: Template
  let name: String
  let atOnce: Int
  /// The index of the step after the loop.
  let end: Int
  /// The variables that each round has for itself. Any other list that it collects into is the flow's.
  let locals: Set<String>
}

struct LinksStep: Sendable {
  let name: String
  let body: Reference
  let url: Reference
  /// A prefix of the links that are wanted.
  let within: [Template.Piece]?
}

/// A value taken out of a variable. A JSON pointer is part of the reference.
struct Extraction: Sendable {
  enum Search: Sendable {
    /// Its first group, or the whole match of a pattern without groups.
    case regex(Pattern)
    /// `page` is the URL that `::url()` resolves against.
    case css(Selector, text: String, page: Reference?)
  }

  let name: String
  let reference: Reference
  let search: Search?
  /// It gives the list of all matches, which may be empty.
  let takesAll: Bool
}

/// A number of seconds, known or to be filled in.
struct WaitTime: Sendable {
  let template: Template
  let range: ClosedRange<Duration>
  /// For messages: `sleep_s`.
  let field: String
}
