import Flags
import Glibc
import JSON
import Loop
import Messages

/// The credentials that a command writes out for all of its tasks. A job keeps its files and its cache when those are
/// rotated.
///
/// The output file or `--resume` identifies a job. Without either, another credential may be another account's.
struct JobCredentials {
  let jobID: String?
  /// As `save.job.headers` lists them.
  let names: [String]
  /// Their names and values.
  let text: String
  /// Nil unless all tasks have this one.
  let proxy: String?
  private let hasSecrets: Bool

  /// - Parameter overrides: the partial task that the flags make.
  init(_ overrides: JSONValue?, template: JSONValue?, _ flags: ScannedFlags) {
    jobID = flags.text("resume").map(Self.id(resume:)) ?? flags.text("output").flatMap(Self.id(output:))
    hasSecrets = flags.has("secret")
    let givenProxy = overrides?["args"]?["proxy"] ?? template?["args"]?["proxy"]
    proxy = givenProxy.flatMap { Secrets.withDummyValues($0).text.contains("{{") ? nil : $0.string }
    // A credential from a cell differs between rows, and a secret counts by its name.
    var values = Self.credentials(in: template?["args"]).merging(Self.credentials(in: overrides?["args"])) { $1 }
      .mapValues(\.text).filter { !$0.value.contains("{{") }
    // Its keys change with `--fresh`.
    let idempotencyHeader = flags.text("idempotency-header")?.lowercased()
    // A job with other credentials has stored owners that include its parameters.
    if values.isEmpty, idempotencyHeader == nil, !hasSecrets {
      values = Self.sharedParameters(template?["args"], urls: flags.operands)
    }
    names = values.keys.sorted() + [idempotencyHeader].compactMap(\.self)
    text = values.map { "\($0) \($1)" }.sorted().joined(separator: "\n")
  }

  /// Sets the argument `save.job`, which released nodes refuse.
  func marking(_ overrides: JSONValue?) -> JSONValue? {
    guard let arguments = overrides?["args"], let save = arguments["save"], let jobID, !names.isEmpty || hasSecrets
    else { return overrides }
    let job = JSONValue.object {
      $0.member("id", jobID)
      $0.member("headers", names)
    }
    return overrides?.setting("args", to: arguments.setting("save", to: save.setting("job", to: job)))
  }

  /// By the name of their header, in lower case.
  private static func credentials(in arguments: JSONValue?) -> [String: JSONValue] {
    var values: [String: JSONValue] = [:]
    values["authorization"] = arguments?["auth"]
    arguments?["headers"]?.forEachMember { key, value in
      let name = key.string.lowercased()
      // `X-Auth-User` names the account.
      let isAccount = ["user", "name", "email", "account", "login"].contains(where: name.hasSuffix)
      if CredentialName(key.string.utf8) != .unrelated, !isAccount { values[name] = value }
    }
    return values
  }

  /// By `?name`, the credential parameters to which the command gives one value.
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

  /// The directory may not exist yet.
  private static func id(resume: String) -> String {
    let current = resume.hasPrefix("/") ? nil : getcwd(nil, 0)
    defer { free(current) }
    let names = "\(current.map { String(cString: $0) } ?? "")/\(resume)".split(separator: "/").filter { $0 != "." }
    return String(OnceKey(names.joined(separator: "/").utf8).hash, radix: 16)
  }

  private static func id(output: String) -> String? {
    let start = output.lastIndex(of: "/").map(output.index(after:)) ?? output.startIndex
    guard output != "-", output != "/dev/stdout", (try? FileStatus(at: output).isRegular) != false,
      let directory = try? Directory.resolve(output[..<start] + ".")
    else { return nil }
    return String(OnceKey("\(directory)/\(output[start...])".utf8).hash, radix: 16)
  }
}
