import Fetch
package import JSON
import Messages

/// Changes to apply to tasks when they are retried. An amendment affects how the tasks run (timeouts, proxy,
/// credentials), but not what they do. A JSON null removes a setting.
package struct TaskAmendment: Sendable {
  private static let maxMembers = 64
  /// The arguments of an `http` task that `args` may set. These have the role `remedy`, which marks settings that can
  /// fix a failure, such as those that error messages suggest.
  package static let argumentNames = FetchArgument.allCases.filter { $0.role == .remedy }.map(\.text) + [totalName]
  /// The argument name that refers to the nested member `total` of the `next` argument.
  package static let totalName = "next.total"

  /// A JSON object of arguments to set. It is kept out of `json`, because the API takes it as `amend_args`.
  package private(set) var args: JSONValue?
  package var timeout: JSONValue?
  package var attempts: JSONValue?
  package var proxy: JSONValue?
  /// Members to replace in the batch's context (the JSON object that all of its tasks share).
  package var context: JSONValue?
  /// Replacement credentials, keyed by `NAME:HASH`, where the hash is that of the old value. A task that has a
  /// different credential, such as one for another service, is thus left unchanged.
  private var credentials: [String: JSONValue] = [:]

  package init() {}

  /// Returns nil if the structure is invalid. The values are validated later, as part of the amended tasks.
  package init?(json: JSONValue, args: JSONValue? = nil) {
    if let args {
      guard args.bytes.count <= TaskLimits.maxBytes, let members = args.members,
        members.count <= Self.argumentNames.count,
        members.allSatisfy({ Self.argumentNames.contains($0.key.string) })
      else { return nil }
      self.args = args
    }
    guard json.bytes.count <= TaskLimits.maxBytes, let members = json.members else { return nil }
    for (key, value) in members {
      let isSmallObject = value.members.map { $0.count <= Self.maxMembers } == true
      switch key {
      case "timeout_s": timeout = value
      case "attempts": attempts = value
      case "proxy": proxy = value
      case "context" where isSmallObject: context = value
      case "credentials" where isSmallObject: credentials = value.fields
      default: return nil
      }
    }
  }

  /// The amendment without `args`, in the form that `init(json:args:)` reads.
  package var json: JSONValue {
    .object { object in
      object.member("timeout_s", ifPresent: timeout)
      object.member("attempts", ifPresent: attempts)
      object.member("proxy", ifPresent: proxy)
      object.member("context", ifPresent: context)
      object.object("credentials") {
        for key in credentials.keys.sorted() { $0.member(key, ifPresent: credentials[key]) }
      }
    }
  }

  /// Replaces a credential in those tasks where its old value has this hash.
  ///
  /// - Parameter name: `auth`, `client_cert`, or `headers.` followed by a lowercase header name.
  package mutating func replaceCredential(_ name: String, hash: UInt64, with value: JSONValue) {
    credentials[Self.key(name, hash)] = value
  }

  package mutating func setArgument(_ name: String, to value: JSONValue) {
    args = (args ?? .null).setting(name, to: value)
  }

  /// Returns the amended task. The proxy, arguments and credentials apply only to `http` and `flow` tasks.
  package func applied(to original: JSONValue) -> JSONValue {
    let task = Self.setting("attempts", attempts, in: Self.setting("timeout_s", timeout, in: original))
    guard proxy != nil || self.args != nil || !credentials.isEmpty, let args = task["args"], args.kind == .object else {
      return task
    }
    switch FetchKind(task: task) {
    case nil: return task
    case .http: return task.setting("args", to: applied(toRequest: args))
    case .flow:
      // A flow (a task with several requests) takes these settings in one member that applies to all its requests.
      let overrides = applied(toRequest: args[FlowOverrides.name] ?? .object { _ in })
      return task.setting("args", to: args.setting(FlowOverrides.name, to: overrides))
    }
  }

  func applied(toContext original: JSONValue) -> JSONValue {
    (context?.members ?? []).reduce(original) { Self.setting($1.key.string, $1.value, in: $0) }
  }

  /// Applies the new arguments, proxy and credentials to the arguments of one HTTP request.
  private func applied(toRequest args: JSONValue) -> JSONValue {
    func replaced(_ name: String, _ value: JSONValue) -> JSONValue {
      credentials[Self.key(name, TaskKey(value.bytes).hash)] ?? value
    }
    return .object { object in
      Self.setting("proxy", proxy, in: settingArguments(in: args)).forEachMember { key, value in
        switch FetchArgument(key) {
        case let argument? where argument.role == .credential: object.member(key.string, replaced(key.string, value))
        case .headers where value.kind == .object:
          object.object("headers") { headers in
            value.forEachMember { headers.member($0.string, replaced("headers.\($0.string.lowercased())", $1)) }
          }
        default: object.member(key.string, value)
        }
      }
    }
  }

  /// Copies the amendment's `args` into a request's arguments. `next.total` is set only if the request has `next`.
  private func settingArguments(in request: JSONValue) -> JSONValue {
    (args?.members ?? []).reduce(request) { request, member in
      guard member.key == Self.totalName else { return Self.setting(member.key.string, member.value, in: request) }
      guard let next = request["next"], next.kind == .object else { return request }
      return request.setting("next", to: Self.setting("total", member.value, in: next))
    }
  }

  private static func key(_ name: String, _ hash: UInt64) -> String { "\(name):\(String(hash, radix: 16))" }

  /// Sets a member of `object`. A nil value changes nothing, and a JSON null removes the member.
  private static func setting(_ name: String, _ value: JSONValue?, in object: JSONValue) -> JSONValue {
    value.map { object.setting(name, to: $0.isNull ? nil : $0) } ?? object
  }
}
