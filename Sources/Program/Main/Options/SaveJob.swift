import Flags
import Glibc
import JSON
import Loop
import Messages

/// Sets the argument `save.job`, with which a job keeps its files when its credentials are rotated.
///
/// The output file or `--resume` identifies a job. Without either, another credential may be another account's.
enum SaveJob {
  /// - Parameter overrides: the partial task that the flags make. Released nodes refuse the result.
  static func marking(_ overrides: JSONValue?, template: JSONValue?, _ flags: ScannedFlags) -> JSONValue? {
    guard let arguments = overrides?["args"], let save = arguments["save"],
      let id = flags.text("resume").map(id(resume:)) ?? flags.text("output").flatMap(id(output:))
    else { return overrides }
    let values = credentials(in: template?["args"]).merging(credentials(in: arguments)) { $1 }
    // A credential from a cell differs between rows, and a secret counts by its name.
    var headers = values.filter { !$0.value.text.contains("{{") }.keys.sorted()
    // Its keys change with `--fresh`.
    if let name = flags.text("idempotency-header") { headers.append(name.lowercased()) }
    // A job with other credentials has stored owners that include its parameters.
    if headers.isEmpty, !flags.has("secret") { headers = sharedParameters(template?["args"], urls: flags.operands) }
    guard !headers.isEmpty || flags.has("secret") else { return overrides }
    let job = JSONValue.object {
      $0.member("id", id)
      $0.member("headers", headers)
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

  /// As `?name`, the credential parameters to which the command gives one value.
  private static func sharedParameters(_ arguments: JSONValue?, urls: [String]) -> [String] {
    var values = (arguments?["query"]?.fields ?? [:]).mapValues { Set([$0.text]) }
    for url in urls + [arguments?["url"]?.string ?? ""] {
      for pair in url.drop(while: { $0 != "?" }).dropFirst().split(separator: "&") {
        values[String(pair.prefix { $0 != "=" }), default: []].insert(String(pair))
      }
    }
    return values.filter { Sensitivity.isCredential(parameter: $0) && $1.count == 1 && !$1.joined().contains("{{") }
      .map { "?" + $0.key.lowercased() }.sorted()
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
