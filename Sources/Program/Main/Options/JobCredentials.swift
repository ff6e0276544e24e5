import Flags
import Glibc
import JSON
import Loop
import Messages

/// Finds the credentials, such as an `Authorization` header, that are written literally into all tasks of a job. A job
/// is the work of an `ignareo run` or `crawl`, which can be repeated or resumed.
///
/// Downloaded files and cached responses are identified by a hash of their request, including its credentials. If the
/// user rotates a token, the job would therefore no longer recognize its own files and cache. Knowing which values are
/// shared credentials lets the job keep both.
///
/// This works only for a job that has an identity: an output file or a `--resume` directory. Without either, the new
/// credential may belong to another account, so it is not treated as a rotation.
struct JobCredentials {
  /// A hash of the `--resume` directory or the output path; nil if the job has neither.
  let jobID: String?
  /// The names of the headers and query parameters that hold credentials. A query parameter is written as `?name`.
  /// Nodes receive this list in the task argument `save.job.headers`.
  let names: [String]
  /// The credentials' names and values, one pair per line, sorted.
  let text: String
  /// The proxy that all tasks use; nil if there is none or it varies by input row.
  let proxy: String?
  /// Whether the command has a `--secret` flag.
  private let hasSecrets: Bool

  /// - Parameter overrides: the task fields that the command's flags set. They take precedence over its template.
  init(_ overrides: JSONValue?, _ source: SourcePlan, _ flags: ScannedFlags) {
    let template = source.task
    jobID = flags.text(.resume).map(Self.id(resume:)) ?? flags.text(.output).flatMap(Self.id(output:))
    hasSecrets = flags.has(.secret)
    let givenProxy = overrides?["args"]?["proxy"] ?? template?["args"]?["proxy"]
    // Replace the secrets first, so that any remaining placeholder refers to an input column.
    proxy = givenProxy.flatMap { Secrets.withDummyValues($0).text.contains("{{") ? nil : $0.string }
    // Drop values with placeholders, because a value from an input column differs between rows, and a `--secret` is
    // already identified by its name.
    var values = Self.credentials(in: template?["args"]).merging(Self.credentials(in: overrides?["args"])) { $1 }
      .mapValues(\.text).filter { !$0.value.contains("{{") }
    // The idempotency header is listed like a credential, because its values change with `--fresh`.
    let idempotencyHeader = flags.text(.idempotencyHeader)?.lowercased()
    // Look for credentials in query parameters only if the job has no other credential. For a job with other
    // credentials, the stored hashes of its files already include the parameters' values, so omitting those values
    // would break the match.
    if values.isEmpty, idempotencyHeader == nil, !hasSecrets {
      values = Self.sharedParameters(template?["args"], urls: source.urls.isEmpty ? flags.operands : source.urls)
    }
    names = values.keys.sorted() + [idempotencyHeader].compactMap(\.self)
    text = values.map { "\($0) \($1)" }.sorted().joined(separator: "\n")
  }

  /// Returns `overrides` with the argument `save.job` added, if the job has an ID and credentials.
  func addingJobArgument(_ overrides: JSONValue?) -> JSONValue? {
    guard let arguments = overrides?["args"], let save = arguments["save"], let jobID, !names.isEmpty || hasSecrets
    else { return overrides }
    let job = JSONValue.object {
      $0.member("id", jobID)
      $0.member("headers", names)
    }
    return overrides?.setting("args", to: arguments.setting("save", to: save.setting("job", to: job)))
  }

  /// Returns the credentials in a task's arguments, keyed by lowercase header name.
  private static func credentials(in arguments: JSONValue?) -> [String: JSONValue] {
    var values: [String: JSONValue] = [:]
    values["authorization"] = arguments?["auth"]
    arguments?["headers"]?.forEachMember { key, value in
      let name = key.string.lowercased()
      // A header like `X-Auth-User` identifies the account, so it is not a credential that can be rotated.
      let isAccount = ["user", "name", "email", "account", "login"].contains(where: name.hasSuffix)
      if CredentialName(key.string.utf8) != .unrelated, !isAccount { values[name] = value }
    }
    return values
  }

  /// Returns the credential query parameters that have the same literal value throughout the command, keyed by `?name`.
  private static func sharedParameters(_ arguments: JSONValue?, urls: [String]) -> [String: String] {
    var values = (arguments?["query"]?.fields ?? [:]).mapValues { Set([$0.text]) }
    for url in urls + [arguments?["url"]?.string ?? ""] {
      for pair in url.drop(while: { $0 != "?" }).dropFirst().split(separator: "&") {
        values[String(pair.prefix { $0 != "=" }), default: []].insert(String(pair))
      }
    }
    let shared = values.filter {
      Sensitivity.isCredential(parameter: $0) && $1.count == 1 && !$1.joined().contains("{{")
    }
    return Dictionary(shared.map { ("?" + $0.lowercased(), $1.joined()) }, uniquingKeysWith: min)
  }

  /// Hashes the absolute path of the `--resume` directory. The path is not resolved, because the directory may not
  /// exist yet.
  private static func id(resume: String) -> String {
    let workingDirectory = resume.hasPrefix("/") ? nil : getcwd(nil, 0)
    defer { free(workingDirectory) }
    let names = "\(workingDirectory.map { String(cString: $0) } ?? "")/\(resume)".split(separator: "/").filter {
      $0 != "."
    }
    return String(OnceKey(names.joined(separator: "/").utf8).hash, radix: 16)
  }

  /// Hashes the absolute path of the output file. Nil if the output is a stream, or if its directory does not exist.
  private static func id(output: String) -> String? {
    let start = output.lastIndex(of: "/").map(output.index(after:)) ?? output.startIndex
    guard output != "-", output != "/dev/stdout", (try? FileStatus(at: output).isRegular) != false,
      let directory = try? Directory.resolve(output[..<start] + ".")
    else { return nil }
    return String(OnceKey("\(directory)/\(output[start...])".utf8).hash, radix: 16)
  }
}
