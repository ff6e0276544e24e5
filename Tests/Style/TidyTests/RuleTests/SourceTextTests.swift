import Testing

@Suite struct SourceTextTests {
  @Test(
    "the code view replaces comments and string contents with spaces, which preserves columns",
    arguments: [
      ("let a = 1 // print(", "let a = 1          "),
      ("a /* x /* y */ z */ b", "a                   b"),
      (#"call("print(")"#, #"call("      ")"#),
      (#"call("a \(Task(b)) c")"#, #"call("   (Task(b))  ")"#),
      (#"x("a\"b")"#, #"x("    ")"#),
      (##"x(#"a"b\n"#)"##, ##"x(#"     "#)"##),
      ("let r = /a\"b/", "let r = /   /"),
      ("let half = a / b // \"", "let half = a / b     "),
    ])
  func code(_ text: String, _ code: String) { #expect(SourceText(text).code == [code]) }

  @Test("a multi-line string ends at three quotes, not at one")
  func multiline() {
    let text = SourceText("let a = \"\"\"\n  print(\"x\")\n  \"\"\"\nlet b = 2")
    #expect(text.code == ["let a = \"\"\"", "            ", "  \"\"\"", "let b = 2"])
  }

  @Test("the comment view contains only comments")
  func comments() {
    #expect(SourceText("let a = \"//\" // why").comments == ["             // why"])
    #expect(SourceText("/* a\nb */ c").comments == ["/* a", "b *" + "/  "])
  }

  @Test("an unterminated string ends at the end of its line")
  func unclosed() { #expect(SourceText("let a = \"x\nprint(1)").code.last == "print(1)") }
}

@Suite struct ManifestTests {
  private let text = """
    func target(_ name: String, _ dependencies: [Target.Dependency] = []) -> Target { .target(name: name) }
    let package = Package(
      targets: [
        .systemLibrary(name: "CLinux", pkgConfig: "x", providers: [.apt(["y"])]),
        // target("Old", ["Gone"]),
        target("A"),
        target("B", ["A", "CLinux"]),
        .executableTarget(
          name: "Main",
          dependencies: [
            "A", "B",
          ],
          swiftSettings: settings),
        program("Shop", "Cluster/Shop", ["B"]),
        tests(of: "B", ["B"]),
      ])
    let layers: KeyValuePairs = [
      "System": ["CLinux"], "IO": ["A", "B"], "Program": ["Main"],
    ]
    """

  @Test("targets and dependencies are parsed from the manifest's text, ignoring comments")
  func targets() {
    let manifest = Manifest(text)
    #expect(
      manifest.targets == [
        .init(name: "CLinux", kind: .system, dependencies: [], directory: "Sources/System/CLinux", line: 4),
        .init(name: "A", kind: .product, dependencies: [], directory: "Sources/IO/A", line: 6),
        .init(name: "B", kind: .product, dependencies: ["A", "CLinux"], directory: "Sources/IO/B", line: 7),
        .init(name: "Main", kind: .product, dependencies: ["A", "B"], directory: "Sources/Program/Main", line: 8),
        .init(name: "Shop", kind: .program, dependencies: ["B"], directory: "Cluster/Shop", line: 14),
        .init(name: "BTests", kind: .test, dependencies: ["B"], directory: "Tests/Unit/BTests", line: 15),
      ])
    #expect(manifest.target(of: TreeFile("Cluster/Shop/A.swift", ""))?.name == "Shop")
    #expect(manifest.target(of: TreeFile("Sources/IO/B/C/D.swift", ""))?.name == "B")
    #expect(manifest.target(of: TreeFile("Sources/IO/BB/D.swift", "")) == nil)
  }
}
