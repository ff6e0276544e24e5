/// Style rules that compare imports with Package.swift: every import must be a declared dependency, and every
/// dependency must be imported. A pure target (one without I/O) may not import system modules. The messages call a
/// dependency an "arrow".
enum Dependencies {
  /// The toolchain and system modules, which only targets that are not pure may import.
  static let systemModules: Set = [
    "Swift", "Foundation", "FoundationEssentials", "Dispatch", "Glibc", "Synchronization", "RegexBuilder",
  ]

  /// Reports imports that Package.swift does not declare as dependencies, except for the allowed system modules.
  static func missing(_ file: TreeFile, _ manifest: Manifest) -> [Violation] {
    guard let target = manifest.target(of: file) else { return [] }
    let name = target.name
    return imports(file).compactMap { line, module in
      if target.dependencies.contains(module) { return nil }
      if manifest.target(module) != nil {
        return file.violation(
          line,
          "\(name) imports \(module), which is no arrow of Package.swift: move the code to where it belongs, "
            + "or add the arrow if it points from the roles towards the pure targets")
      }
      if target.isPure {
        return file.violation(
          line,
          "\(name) is pure and imports \(module): hand time, chance and bytes in as arguments, and let the shell "
            + "in Loop, Net or Gossip do the I/O")
      }
      if systemModules.contains(module) || ([.test, .shared].contains(target.kind) && module == "Testing") {
        return nil
      }
      return file.violation(
        line, "\(name) imports \(module), which neither the project nor the system has: Ignareo takes no packages")
    }
  }

  /// Reports dependencies on a higher layer (a directory of `Sources`) than the target's own.
  static func upward(_ manifest: Manifest) -> [Violation] {
    manifest.targets.flatMap { target in
      target.dependencies.compactMap { dependency in
        guard let own = manifest.layerIndex(of: target.name), let other = manifest.layerIndex(of: dependency),
          other > own
        else { return nil }
        return Violation(
          file: "Package.swift", line: target.line,
          text: "\(target.name) depends on \(dependency) in the higher layer \(manifest.layers[other].name): "
            + "move the code that both need to a lower layer")
      }
    }
  }

  /// Reports declared dependencies that no file of the target imports.
  static func unused(_ files: [TreeFile], _ manifest: Manifest) -> [Violation] {
    var used: [String: Set<String>] = [:]
    for file in files {
      guard let name = manifest.target(of: file)?.name else { continue }
      used[name, default: []].formUnion(imports(file).map(\.module))
    }
    return manifest.targets.flatMap { target in
      target.dependencies.filter { used[target.name]?.contains($0) != true }.map { dependency in
        Violation(
          file: "Package.swift", line: target.line,
          text:
            "\(target.name) has an arrow to \(dependency) and no file of it imports \(dependency): take the arrow out")
      }
    }
  }

  /// Every import with its line: `import A`, `@testable import A`, `package import struct A.B`.
  static func imports(_ file: TreeFile) -> [(line: Int, module: String)] {
    let kinds: Set<Substring> = ["struct", "class", "enum", "protocol", "func", "var", "let", "typealias"]
    return (file.swift?.code ?? []).enumerated().compactMap { index, line in
      guard line.mentions("import") else { return nil }
      let words = line.split(separator: " ")
      guard let importIndex = words.firstIndex(of: "import"), importIndex + 1 < words.count,
        words[..<importIndex].allSatisfy({ $0.first == "@" || $0.allSatisfy(\.isLowercase) })
      else { return nil }
      var rest = words[(importIndex + 1)...]
      if kinds.contains(rest[rest.startIndex]) { rest = rest.dropFirst() }
      guard let module = rest.first?.split(separator: ".").first else { return nil }
      return (index + 1, String(module))
    }
  }
}
