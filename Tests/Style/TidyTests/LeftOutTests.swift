import Foundation
import Testing

/// `swift test` does not build the test targets that Package.swift lists as timed or as needing a server.
@Suite struct LeftOutTests {
  private static func listed(_ name: String) -> [String] {
    let manifest = Tree.package.files.first { $0.path == "Package.swift" }?.text ?? ""
    let list = manifest.matches(of: /let (\w+) = \[([^\]]*)\]/).first { $0.1 == name }?.2 ?? ""
    return list.matches(of: /"(\w+)"/).map { String($0.1) }
  }

  private static let notice = """

    swift test tries a tenth of the seeds of slow simulations, and leaves out these targets.
      Tests/run also runs \(listed("timedTests").joined(separator: ", ")).
      Tests/run --all also runs \(listed("serverTests").joined(separator: ", ")), and the tests in Python.
    """

  @Test("the targets that swift test skips exist, include all end-to-end targets, and are listed when the run ends")
  func leftOut() {
    let leftOut = Set(Self.listed("timedTests") + Self.listed("serverTests"))
    let suites = Tree.package.manifest.targets.filter { $0.kind == .test }
    #expect(leftOut.isSubset(of: suites.map(\.name)))
    #expect(leftOut.isSuperset(of: suites.filter { $0.directory.hasPrefix("Tests/EndToEnd/") }.map(\.name)))
    #if !TESTS_RUN
      // Print after the runner's last line, because a skipped test's message would be lost among thousands of lines.
      atexit { print(LeftOutTests.notice) }
    #endif
  }
}
