import Testing

@Suite struct ParaphraseRuleTests {
  private static let source = "Sources/Members/Coordinator/A.swift"
  private static let test = "Tests/Unit/NetTests/A.swift"

  private func reportedLines(_ line: String, in path: String) -> [Int] {
    Paraphrases.violations(in: TreeFile(path, "\n" + line)).map(\.line)
  }

  @Test("each paraphrase is reported in a comment, with the term to use instead")
  func everyForm() {
    for (forms, instead) in Paraphrases.terms {
      for form in forms {
        let violations = Paraphrases.violations(in: TreeFile(Self.source, "/// The \(form)."))
        #expect(violations.count == 1 && violations[0].text.hasSuffix(instead), "\(form)")
      }
    }
  }

  @Test(
    "a paraphrase is reported in names, messages, test titles and the dashboard's files",
    arguments: [
      ("let dataFolder = 1", source), ("struct HTTPAnswer {}", source), ("func f(goesOn: Bool) {}", source),
      (#"log.error("the folder is gone")"#, source), ("let answer = 1", test), (#"@Test("it is told")"#, test),
      ("const answer = 1;", "Sources/Members/Pages/Files/a.js"), ("// No room.", "Sources/Machines/Simulation/A.swift"),
    ])
  func reported(_ line: String, _ path: String) { #expect(reportedLines(line, in: path) == [2]) }

  @Test("a paraphrase is reported in a file's path, and in a title on its own line")
  func pathAndWrappedTitle() {
    #expect(reportedLines("", in: "Sources/IO/Net/Client+answers.swift") == [1])
    #expect(reportedLines("@Test(\n  \"it is told\")", in: Self.test) == [3])
  }

  @Test(
    "longer words, released names, test data and the terms of DNS are allowed",
    arguments: [
      ("let headroom = heartbeat + history", source), (#"$0.member("damaged", true)"#, source),
      ("/// Sets `damage` and `--beside`.", source), ("f(failure.answer)", source),
      (#"let page = "a good book""#, test),
      ("let answers = 1", "Sources/Protocols/DNS/A.swift"), ("# the answer", "Tests/EndToEnd/Jobs/a.py"),
    ])
  func allowed(_ line: String, _ path: String) { #expect(reportedLines(line, in: path).isEmpty) }
}
