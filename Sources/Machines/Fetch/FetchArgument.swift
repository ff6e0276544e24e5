package import JSON
import Messages

/// The arguments of an `http` task, and the table that declares them.
///
/// A new argument needs a case and a row here, code in `FetchCompiler`, and a description in `Schemas`. A flow is a
/// task with several steps, whose requests take most of these arguments.
package enum FetchArgument: UInt8, CaseIterable, Sendable {
  case url, method, query, headers, auth, body, bodyBase64, json, form, files, timeout, followRedirects
  case maxRedirects, maxBodyBytes, proxy, verifyTLS, authorities, clientCertificate, httpVersion, expectStatus
  case want, save, extract, crawl, next, bodyFile, ignoreChecks, okIf, each, follow, cookies, markdown, cache

  /// Decides what happens when the user changes an argument and reruns a job, which is a resumable command that sends
  /// one task for each input row. The job stores digests of its tasks' arguments, grouped by role, and compares them in
  /// the rerun. An argument's role must therefore never change.
  package enum Role: Sendable {
    /// Defines what is requested, so a change makes the row a different request. `TaskParts` first removes credentials
    /// and settings from some of these arguments, such as `headers`.
    case request
    /// Authenticates the request. A change, such as a renewed token, leaves the row the same request.
    case credential
    /// The proxy. A rerun applies a change to the tasks that it retries, through a separate field of `TaskAmendment`.
    case proxy
    /// An argument that a user may change to fix a failure, such as `verify_tls`. A rerun applies a change to the tasks
    /// that it retries, and to their child tasks.
    case remedy
    /// Any other setting. Changing it does not change the identity of an input row.
    case setting
  }

  package struct Traits: OptionSet, Sendable {
    /// Compiling the argument reads or changes the URL.
    static var dependsOnURL: Traits { Traits(rawValue: 1 << 0) }
    /// Not allowed in a flow, which has its own steps for this purpose.
    static var notInFlows: Traits { Traits(rawValue: 1 << 1) }
    /// Not allowed in a crawl, because every request of the crawl would inherit the argument.
    static var notInCrawls: Traits { Traits(rawValue: 1 << 2) }
    /// The argument has no meaning with HEAD.
    static var readsBody: Traits { Traits(rawValue: 1 << 3) }
    /// By default, the result's value has extracted fields instead of the body.
    package static var parsesBody: Traits { Traits(rawValue: 1 << 4) }
    /// The task decides which parts of the response its result has, so a job does not add its default `want`
    /// argument, which lists those parts.
    package static var choosesValue: Traits { Traits(rawValue: 1 << 5) }
    /// The task's result may create child tasks.
    package static var addsTasks: Traits { Traits(rawValue: 1 << 6) }

    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }
  }

  struct Row: Sendable {
    let argument: FetchArgument
    let name: String
    let role: Role
    let traits: Traits

    init(_ argument: FetchArgument, _ name: String, _ role: Role, _ traits: Traits = []) {
      self.argument = argument
      self.name = name
      self.role = role
      self.traits = traits
    }
  }

  /// One row for each case, in the same order. The names are not the enum's raw values, because comparing cases would
  /// then compare strings.
  static let table = [
    Row(.url, "url", .request, .dependsOnURL),
    Row(.method, "method", .request),
    Row(.query, "query", .request, [.dependsOnURL, .notInCrawls]),
    Row(.headers, "headers", .request),
    Row(.auth, "auth", .credential),
    Row(.body, "body", .request, .notInCrawls),
    Row(.bodyBase64, "body_base64", .request, .notInCrawls),
    Row(.json, "json", .request, .notInCrawls),
    Row(.form, "form", .request, .notInCrawls),
    Row(.files, "files", .request, .notInCrawls),
    Row(.timeout, "timeout_s", .setting),
    Row(.followRedirects, "follow_redirects", .remedy),
    Row(.maxRedirects, "max_redirects", .remedy, .notInCrawls),
    Row(.maxBodyBytes, "max_body_bytes", .remedy),
    Row(.proxy, "proxy", .proxy),
    Row(.verifyTLS, "verify_tls", .remedy),
    Row(.authorities, "ca", .remedy),
    Row(.clientCertificate, "client_cert", .credential),
    Row(.httpVersion, "http_version", .remedy),
    Row(.expectStatus, "expect_status", .setting),
    Row(.want, "want", .setting, .choosesValue),
    Row(.save, "save", .request, [.readsBody, .choosesValue]),
    Row(.extract, "extract", .request, [.notInFlows, .readsBody, .parsesBody]),
    Row(.crawl, "crawl", .request, [.dependsOnURL, .notInFlows, .parsesBody, .addsTasks]),
    Row(.next, "next", .request, [.dependsOnURL, .notInFlows, .notInCrawls, .readsBody, .addsTasks]),
    Row(.bodyFile, "body_file", .request, [.dependsOnURL, .notInCrawls]),
    Row(.ignoreChecks, "ignore_checks", .remedy),
    Row(.okIf, "ok_if", .remedy, [.notInCrawls, .readsBody]),
    Row(.each, "each", .request, [.notInFlows, .readsBody, .parsesBody]),
    Row(.follow, "follow", .request, .notInFlows),
    Row(.cookies, "cookies", .credential, .notInFlows),
    Row(.markdown, "markdown", .request, [.notInFlows, .readsBody, .parsesBody]),
    Row(.cache, CacheArgument.name, .remedy, .notInFlows),
  ]

  static let names = table.map(\.name)
  package static let namesInFlows = table.filter { !$0.traits.contains(.notInFlows) }.map(\.name)
  private static let pointers = names.map { "/" + $0 }

  package init?(_ key: JSONKey) {
    guard let index = Self.names.firstIndex(where: { $0.utf8.count == key.count && key == $0 }) else { return nil }
    self.init(rawValue: UInt8(index))
  }

  /// The argument's JSON Pointer, such as `/url`, for error messages.
  var pointer: String { Self.pointers[Int(rawValue)] }
  /// The argument's name in JSON.
  package var text: String { Self.names[Int(rawValue)] }
  package var role: Role { Self.table[Int(rawValue)].role }
  package var traits: Traits { Self.table[Int(rawValue)].traits }
}
