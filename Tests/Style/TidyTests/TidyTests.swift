import Testing

/// Applies each style rule to the whole repository. The tests in `RuleTests` show what each rule accepts and rejects.
@Suite struct TidyTests {
  let tree = Tree.package

  private func expectNone(_ violations: [Violation]) {
    for violation in violations { Issue.record(Comment(rawValue: violation.description)) }
  }

  @Test("the repository's files and its manifest can be read")
  func found() {
    #expect(tree.swift.count > 20)
    #expect(tree.manifest.target("Net")?.dependencies.contains("Loop") == true)
    #expect(tree.manifest.target("Main")?.dependencies.contains("Ignareo") == true)
    #expect(tree.manifest.target("Batch")?.isPure == true)
  }

  @Test("every import is a declared dependency, and pure targets import no system modules")
  func imports() { expectNone(tree.swift.flatMap { Dependencies.missing($0, tree.manifest) }) }

  @Test("every declared dependency is imported")
  func unusedDependencies() { expectNone(Dependencies.unused(tree.swift, tree.manifest)) }

  @Test("no target depends on a higher layer")
  func layers() { expectNone(Dependencies.upward(tree.manifest)) }

  @Test("Swift tasks are only spawned on an event loop")
  func tasks() { expectNone(tree.swift.flatMap(Calls.bareTask)) }

  @Test("only the Main target prints to standard output")
  func printing() { expectNone(tree.swift.flatMap(Calls.print)) }

  @Test("only the file layer creates, renames, syncs and lists files")
  func fileLayer() { expectNone(tree.swift.flatMap(Calls.fileSystem)) }

  @Test("files have a readable length")
  func files() { expectNone(tree.code.flatMap(Lengths.file)) }

  @Test("functions have a readable length")
  func functions() { expectNone(tree.swift.flatMap(Lengths.function)) }

  @Test("each statement makes one assignment")
  func statements() { expectNone(tree.swift.flatMap(Statements.packedAssignment)) }

  @Test("lines have a readable length")
  func lines() { expectNone(tree.code.flatMap(Lengths.line)) }

  @Test("no file contains a machine-specific path or the host of a package registry")
  func machinePaths() { expectNone(tree.files.flatMap(Words.machinePath)) }

  @Test("no file contains a marker for postponed work")
  func postponedWork() { expectNone(tree.files.flatMap(Words.postponedWork)) }

  @Test("no file or directory has a catch-all name")
  func vagueNames() { expectNone(tree.files.flatMap(Words.vagueName)) }

  @Test("sources and Swift tests use standard terms instead of paraphrases")
  func paraphrases() { expectNone(tree.files.flatMap(Paraphrases.violations)) }

  @Test("unchecked concurrency and stored unsafe pointers have a comment that explains their safety")
  func guards() { expectNone(tree.swift.flatMap { Guards.unchecked($0) + Guards.pointers($0) }) }

  @Test("the top-level directory contains only the allowed entries")
  func topLevel() { expectNone(Layout.topLevel(tree.topLevel)) }

  @Test("no two paths differ only in case")
  func caseCollisions() { expectNone(Layout.caseCollisions(tree.files.map(\.path))) }

  @Test("directories and targets correspond one to one, and each target has tests")
  func directories() { expectNone(Layout.directories(tree.grouped, tree.manifest)) }
}
