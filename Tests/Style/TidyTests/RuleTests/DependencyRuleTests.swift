import Testing

@Suite struct DependencyRuleTests {
  private let manifest = Manifest(
    """
    .systemLibrary(name: "CLinux"),
    target("JSON"),
    machine("Batch", ["JSON"]),
    target("Loop", ["CLinux"]),
    tests(of: "Loop", ["Loop"]),
    let layers = [
      "System": ["CLinux"], "Machines": ["JSON", "Batch"], "IO": ["Loop"],
    ]
    """)

  @Test("a target may depend on its own layer or a lower one, but not on a higher one")
  func upward() {
    #expect(Dependencies.upward(manifest).isEmpty)
    let inverted = Manifest("target(\"A\", [\"B\"]),\nlet layers = [\"Low\": [\"A\"], \"High\": [\"B\"],\n]")
    #expect(Dependencies.upward(inverted).map(\.line) == [1])
  }

  @Test(
    "every form of import declaration is recognized",
    arguments: [
      ("import A", "A"), ("package import A", "A"), ("@testable import A", "A"), ("import struct A.B", "A"),
      ("@preconcurrency public import A // why", "A"),
    ])
  func spellings(_ line: String, _ module: String) {
    #expect(Dependencies.imports(TreeFile("Sources/X/X.swift", line)).map(\.module) == [module])
  }

  @Test("text that only resembles an import is ignored", arguments: ["// import A", "\"import A\"", "let import1 = 2"])
  func noImport(_ line: String) { #expect(Dependencies.imports(TreeFile("Sources/X/X.swift", line)).isEmpty) }

  @Test(
    "a target may import its declared dependencies, and system modules only if it is not pure",
    arguments: [
      ("Sources/Machines/Batch/A.swift", "import JSON", nil),
      ("Sources/Machines/Batch/A.swift", "import Foundation", "is pure"),
      ("Sources/Machines/Batch/A.swift", "import Glibc", "is pure"),
      ("Sources/Machines/Batch/A.swift", "import Loop", "no arrow"),
      ("Sources/IO/Loop/A.swift", "import Glibc", nil),
      ("Sources/IO/Loop/A.swift", "import CLinux", nil),
      ("Sources/IO/Loop/A.swift", "import JSON", "no arrow"),
      ("Sources/IO/Loop/A.swift", "import Testing", "takes no packages"),
      ("Sources/IO/Loop/A.swift", "import NIO", "takes no packages"),
      ("Tests/Unit/LoopTests/A.swift", "import Testing", nil),
      ("Tests/Unit/LoopTests/A.swift", "import JSON", "no arrow"),
    ])
  func missing(_ path: String, _ line: String, _ expectedMessage: String?) {
    let violations = Dependencies.missing(TreeFile(path, "// first\n" + line), manifest)
    if let expectedMessage {
      #expect(violations.count == 1)
      #expect(violations.first?.description.hasPrefix("\(path):2: ") == true)
      #expect(violations.first?.text.contains(expectedMessage) == true)
    } else {
      #expect(violations.isEmpty)
    }
  }

  @Test("a dependency that no file imports is reported at the line of its target")
  func unused() {
    let files = [
      TreeFile("Sources/Machines/Batch/A.swift", "let a = 1"), TreeFile("Sources/IO/Loop/A.swift", "import CLinux"),
      TreeFile("Tests/Unit/LoopTests/A.swift", "@testable import Loop"),
    ]
    #expect(Dependencies.unused(files, manifest).map(\.line) == [3])
  }
}

@Suite struct LayoutRuleTests {
  private let targets = "target(\"A\"),\ntests(of: \"A\", [\"A\"]),\ntests(of: \"Tidy\", [], kind: \"Style\"),"
  private let entries = ["Sources/Low/A", "Tests/Unit/ATests", "Tests/Style/TidyTests"]

  private func complaints(_ entries: [String], _ targets: String) -> [Violation] {
    Layout.directories(entries, Manifest(targets + "\nlet layers = [\"Low\": [\"A\", \"B\"],\n]"))
  }

  @Test("only the allowed entries and dotfiles may be at the top level")
  func topLevel() {
    #expect(Layout.topLevel(["Package.swift", "Sources", ".gitignore", "README.md", ".ci"]).isEmpty)
    #expect(Layout.topLevel(["notes.txt", "docs", "Sources"]).map(\.file) == ["notes.txt", "docs"])
  }

  @Test("a file collides with a directory whose name differs only in case")
  func caseCollisions() {
    #expect(Layout.caseCollisions(["Tests/Fuzz/a", "Tests/Fuzz/b", "Tests/fuzz"]).map(\.file) == ["Tests/fuzz"])
  }

  @Test("a tree whose directories match its targets has no violations")
  func agree() {
    #expect(complaints(entries + ["Tests/run", "Tests/Simulation/Scenarios"], targets).isEmpty)
  }

  @Test("stray directories, targets without a directory and test suites without a target are reported")
  func disagree() {
    let stray = ["Sources/Low/B", "Sources/High/A", "Tests/Unit/B", "Tests/EndToEnd/BTests", "Tests/script"]
    #expect(complaints(entries + stray, targets).map(\.file) == stray)
    #expect(complaints(["Tests/Style/TidyTests"], targets).map(\.line) == [1, 2])
    let texts = complaints(["Sources/Low/A", "Tests/Unit/BTests"], "target(\"A\"),\ntests(of: \"B\", []),").map(\.text)
    #expect(texts.count == 2 && texts[0].contains("has no tests") && texts[1].contains("tests no target"))
  }

  @Test("a test support target needs a directory in Tests/Support and at least two suites that use it")
  func shared() {
    func messages(_ second: String, _ support: [String] = ["Tests/Support/S"]) -> [String] {
      let targets =
        "target(\"A\"),\ntarget(\"B\"),\nsharedByTests(\"S\", [\"A\"]),\n"
        + "tests(of: \"A\", [\"A\", \"S\"]),\ntests(of: \"B\", [\(second)]),"
      let entries = ["Sources/Low/A", "Sources/Low/B", "Tests/Unit/ATests", "Tests/Unit/BTests"]
      return complaints(entries + support, targets).map(\.text)
    }
    #expect(messages("\"S\"") == [])
    #expect(messages("").map { $0.contains("shared by no two suites") } == [true])
    #expect(messages("\"S\"", []).map { $0.contains("no folder") } == [true])
  }

  @Test("names that match .gitignore are ignored", arguments: [".build", ".build-x", "a.swp", "cache"])
  func ignored(_ name: String) {
    let ignored = Ignored(".build/\n.build-*/\n*.swp\ncache\n")
    #expect(ignored.contains(name) && !ignored.contains("Sources") && !ignored.contains("build"))
  }
}
