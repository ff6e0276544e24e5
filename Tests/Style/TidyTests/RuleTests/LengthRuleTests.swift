import Testing

@Suite struct LengthRuleTests {
  private func file(_ text: String) -> TreeFile { TreeFile("Sources/IO/Net/A.swift", text) }
  private func lines(_ count: Int) -> String { Array(repeating: "  x()", count: count).joined(separator: "\n") }

  @Test("a file of more than 500 lines is reported")
  func fileLength() {
    #expect(Lengths.file(file(lines(500))).isEmpty)
    #expect(Lengths.file(file(lines(500) + "\n")).isEmpty)
    #expect(Lengths.file(file(lines(501))).map(\.line) == [501])
  }

  @Test("a line of more than 120 characters is reported")
  func lineLength() {
    #expect(Lengths.line(file(String(repeating: "ä", count: 120))).isEmpty)
    #expect(Lengths.line(file("\n" + String(repeating: "a", count: 121))).map(\.line) == [2])
  }

  @Test(
    "any kind of function of more than 90 lines is reported",
    arguments: [
      "func f() {", "init(a: Int = { 1 }()) throws {", "deinit {", "subscript(place: Int) -> Int {", "var sum: Int {",
      "package static func f<T: P>(\n  _ x: T\n) async throws(E) -> [T] where T: Q {",
    ])
  func functionLength(_ head: String) {
    let headLines = head.split(separator: "\n").count
    #expect(Lengths.function(file("\(head)\n\(lines(90 - headLines - 1))\n}")).isEmpty)
    #expect(Lengths.function(file("\n\(head)\n\(lines(91 - headLines - 1))\n}")).map(\.line) == [2])
  }

  @Test("declarations without a body are not measured, but the declarations after them are")
  func noBody() {
    let text = """
      protocol P {
        func a()
        var b: Int { get }
        init(c: Int)
      }
      struct S {
        var d = [1].map { $0 }
        var e: Int
        func f() -> S { .init(g: 1) }
        func h() {
          func i() {}
        }
      }
      """
    #expect(Lengths.functions(file(text)).map(\.name) == ["b", "f", "h", "i"])
    #expect(Lengths.functions(file(text)).map(\.lines) == [1, 1, 3, 1])
  }
}

@Suite struct WordRuleTests {
  @Test("a machine-specific path or the host of a package registry is reported with its line")
  func machinePath() {
    for needle in Words.machinePaths + Words.registries {
      #expect(Words.machinePath(TreeFile("Cluster/demo", "#!\ncat \(needle)x")).map(\.line) == [2])
    }
    #expect(Words.machinePath(TreeFile("Cluster/demo", "cat /usr/share/doc /tmp/x \"$HOME/x\"")).isEmpty)
  }

  @Test("markers for postponed work are reported in any file, and phrases for it only in comments")
  func postponed() {
    for needle in Words.postponed {
      #expect(Words.postponedWork(TreeFile("README.md", "a\n\(needle): b")).map(\.line) == [2])
    }
    for phrase in Words.postponedPhrases {
      #expect(Words.postponedWork(TreeFile("Sources/IO/Net/A.swift", "// \(phrase) it works")).count == 1)
      #expect(Words.postponedWork(TreeFile("Sources/IO/Net/A.swift", "\(phrase) in times {}")).isEmpty)
      #expect(Words.postponedWork(TreeFile("Sources/IO/Net/A.swift", "// \(phrase)here")).isEmpty)
    }
    #expect(Words.postponedWork(TreeFile("Sources/IO/Net/A.swift", "let mastodon = 1")).isEmpty)
  }

  @Test("a catch-all name of a file or directory is reported")
  func vagueName() {
    for name in Words.vagueNames {
      #expect(Words.vagueName(TreeFile("Sources/IO/Net/\(name).swift", "")).count == 1)
      #expect(Words.vagueName(TreeFile("Sources/IO/Net/String\(name)/A.swift", "")).count == 1)
      #expect(Words.vagueName(TreeFile("Sources/IO/Net/HTTP+\(name).swift", "")).count == 1)
    }
    #expect(Words.vagueName(TreeFile("Sources/IO/Net/Utilization.swift", "")).isEmpty)
    #expect(Words.words(in: "HTTPConnection+closeNow2x.swift") == ["HTTPConnection", "close", "Now2x", "swift"])
  }
}
