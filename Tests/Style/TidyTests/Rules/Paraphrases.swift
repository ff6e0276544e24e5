/// A style rule that keeps paraphrases of standard terms out of all of `Sources`, and out of the names, comments and
/// titles of the Swift tests.
///
/// A word that also has a standard meaning, such as `place`, `fault` or `authority`, is left to review.
enum Paraphrases {
  /// Each entry has the forms of a paraphrase, in lower case, and the terms to use instead.
  static let terms: [(forms: [String], instead: String)] = [
    (["answer", "answers", "answered", "answering", "unanswered"], "response or respond"),
    (["believe", "believes", "believed", "believing"], "trust"),
    (["vouch", "vouches", "vouched", "vouching"], "sign"),
    (["room", "rooms"], "capacity, credit or free space"),
    (["tell", "tells", "telling", "told", "untold"], "report, log, notify or distinguish"),
    (["mend", "mends", "mended", "mending"], "fix"),
    (["go on", "goes on", "going on", "went on"], "continue or resume"),
    (["beside"], "next to, compared with, or off the event loop"),
    (["stand in", "stands in"], "is in, or replaces"),
    (["whole number", "whole numbers"], "integer"),
    (["blanks"], "whitespace"),
    (["folder", "folders"], "directory"),
    (["damage", "damages", "damaged", "undamaged"], "corruption or corrupt"),
    (["processor time"], "CPU time"),
    (["book", "books"], "registry"),
    (["shelf", "shelves", "shelve", "shelved", "shelving"], "cache, or evict"),
    (["wish", "wishes", "wished"], "constraint or request"),
    (["doorkeeper"], "authenticator"),
    (["somebody", "whoever"], "the client or the caller"),
    (["what waits"], "queued tasks"),
    (["story", "stories"], "trace context or event"),
    (["figures"], "configuration or statistics"),
    (["hear", "hears", "heard", "hearing", "unheard"], "receive"),
    (["patience"], "timeout"),
  ]

  /// The forms that the paths with a prefix may contain.
  private static let exceptions: [(prefix: String, forms: [String])] = [
    // RFC 1035 has this term for the records of a response.
    ("Sources/Protocols/DNS/", ["answer", "answers"]), ("Tests/Unit/DNSTests/", ["answer", "answers"]),
    // `TaskFailure.answer` is a released name.
    ("Sources/Members/Ignareo/Library/TaskFailure", ["answer"]),
    // A class name of web pages, and a variable in an example flow.
    ("Sources/Formats/HTML/Content/BoilerplateSignal", ["answer"]),
    ("Sources/Machines/Fetch/Schemas/FlowSchema", ["answer"]),
    // A keyword of the scenario language, and a schema's name in `/openapi.json`.
    ("Sources/Machines/Simulation/Batches/BatchScenario.swift", ["unanswered"]),
    ("Sources/IO/OpenAPIFiles/node/socket.json", ["answer"]),
    // Released messages.
    ("Sources/Members/Coordinator/Batches/BatchRecord.swift", ["damaged"]),
    ("Sources/Program/Job/Plan/RefusalText", ["tell"]), ("Sources/Program/Main/Commands/DrainCommand", ["tell"]),
    ("Sources/Program/Main/Completion/BashCompletion", ["folders"]),
    ("Sources/Protocols/HTTP/WebSocket/WebSocketClose", ["stand in"]),
  ]

  static func violations(in file: TreeFile) -> [Violation] {
    guard file.path.hasPrefix("Sources/") || file.path.hasPrefix("Tests/") && file.swift != nil else { return [] }
    let allowed = exceptions.filter { file.path.hasPrefix($0.prefix) }.flatMap(\.forms)
    let path = words(in: file.path)
    // Splitting every line into words would take minutes, so a search for the letters selects the candidates.
    let lowercased = file.text.lowercased()
    let lines = String.lines(of: Array(lowercased.utf8))
    return terms.flatMap { forms, instead in
      forms.filter { !allowed.contains($0) }.flatMap { form in
        let spellings = [form, form.split(separator: " ").joined()].filter(lowercased.mentions)
        let candidates =
          spellings.isEmpty ? [] : file.lines.indices.filter { spellings.contains(where: lines[$0].mentions) }
        let indexes = candidates.filter { words(in: ownText(ofLine: $0, in: file)).mentions(" \(form) ") }
        return ((path.mentions(" \(form) ") ? [0] : []) + indexes).map {
          file.violation($0 + 1, "\"\(form)\" is a paraphrase: write \(instead)")
        }
      }
    }
  }

  /// The words of prose and of names in lower case, each between spaces: `HTTPClient` gives ` http client `.
  private static func words(in text: String) -> String {
    let separated = text.replacing(/([A-Z])([A-Z][a-z])/) { "\($0.1) \($0.2)" }
    return " \(Words.words(in: separated).joined(separator: " ").lowercased()) "
  }

  /// The line without the names that it only refers to: text in backticks, members after a dot, flags, and strings
  /// without a space, such as JSON keys and log events. Released names appear in those forms.
  private static func ownText(ofLine index: Int, in file: TreeFile) -> String {
    var line = file.lines[index]
    if let swift = file.swift, !coversStrings(onLine: index, in: file) {
      line = swift.code[index] + " " + swift.comments[index]
    }
    return line.replacing(/`[^`]*`|"[^" ]*"|(\.|--)\w+/, with: " ; ")
  }

  /// The strings of tests are data, apart from titles. Those of the simulation are its scenario language and traces,
  /// which are recorded.
  private static func coversStrings(onLine index: Int, in file: TreeFile) -> Bool {
    guard file.path.hasPrefix("Tests/") else { return file.target != "Simulation" }
    let code = file.swift?.code ?? []
    return ["@Test(", "@Suite("].contains { opening in
      code[index].mentions(opening + "\"") || index > 0 && code[index - 1].hasSuffix(opening)
    }
  }
}
