/// Style rules for the repository's layout: which entries may be at the top level, and that directories and targets
/// correspond one to one.
enum Layout {
  static let allowedTopLevelEntries: Set = ["Package.swift", "Sources", "Tests", "Cluster", "README.md", "Benchmarks"]
  /// Entries of `Tests` that need no target: scripts, data, tests in other languages, or another package.
  static let nonTargetEntries: Set<Substring> = [
    "Applications", "EndToEnd", "Endurance", "Fuzzing", "Library", "Release", "Simulation", "Support", "package", "run",
  ]

  /// Reports paths that differ only in case, because a case-insensitive file system cannot check out both.
  static func caseCollisions(_ files: [String]) -> [Violation] {
    let paths = files.flatMap { file in
      let names = file.split(separator: "/")
      return names.indices.map { names[...$0].joined(separator: "/") }
    }
    let groups = Dictionary(grouping: Set(paths).sorted()) { $0.lowercased() }
    return groups.values.filter { $0.count > 1 }.map {
      Violation(file: $0[1], line: 1, text: "differs from \($0[0]) only in case: rename one of them")
    }
  }

  static func topLevel(_ entries: [String]) -> [Violation] {
    entries.filter { !$0.hasPrefix(".") && !allowedTopLevelEntries.contains($0) }.map {
      Violation(
        file: $0, line: 1,
        text:
          "the top level holds \(allowedTopLevelEntries.sorted().joined(separator: ", ")) and dot files: "
          + "put it into one of them"
      )
    }
  }

  /// Reports directories without a target, targets without a directory or without tests, unit test suites without a
  /// target to test, and support targets that fewer than two suites use.
  static func directories(_ entries: [String], _ manifest: Manifest) -> [Violation] {
    let products = manifest.targets.filter { $0.kind == .product || $0.kind == .system }
    let suites = manifest.targets.filter { $0.kind == .test }
    let shared = manifest.targets.filter { $0.kind == .shared }
    let strayDirectories = entries.filter { path in
      let needsTarget =
        path.hasPrefix("Sources/") || path.hasSuffix("Tests")
        || !nonTargetEntries.contains(path.split(separator: "/")[1])
      return needsTarget && !manifest.targets.contains { $0.directory == path }
    }
    let stray = strayDirectories.map {
      Violation(file: $0, line: 1, text: "no target of Package.swift has this folder: declare it, or move the files")
    }
    let withoutDirectory = (products + suites + shared).filter { !entries.contains($0.directory) }
    let untested = products.filter { target in
      target.kind == .product && !suites.contains { $0.name == target.name + "Tests" }
    }
    let orphanedSuites = suites.filter { suite in
      suite.directory.hasPrefix("Tests/Unit/") && !products.contains { $0.name + "Tests" == suite.name }
    }
    let unshared = shared.filter { target in suites.count { $0.dependencies.contains(target.name) } < 2 }
    return stray
      + withoutDirectory.map { manifest.violation($0, "has no folder: add it, or take the target out") }
      + untested.map { manifest.violation($0, "has no tests: add Tests/Unit/\($0.name)Tests and its target") }
      + orphanedSuites.map { manifest.violation($0, "tests no target: name it after the one it tests") }
      + unshared.map { manifest.violation($0, "is shared by no two suites: move it into the one that needs it") }
  }
}

extension Manifest {
  fileprivate func violation(_ target: Target, _ text: String) -> Violation {
    Violation(file: "Package.swift", line: target.line, text: "\(target.name) \(text)")
  }
}
