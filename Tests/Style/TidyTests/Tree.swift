import Foundation

/// The package's text files on disk, excluding those that .gitignore matches.
struct Tree {
  let files: [TreeFile]
  let manifest: Manifest
  /// The names of the entries in the package root.
  let topLevel: [String]
  /// The paths directly below each subdirectory of `Sources` and `Tests` (such as `Sources/IO/Net`), and the files
  /// directly in `Sources` and `Tests`.
  let grouped: [String]

  /// This package, read once for all rules. Its root is four levels above this file.
  static let package = Tree(
    root: URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
      .deletingLastPathComponent())

  init(root: URL) {
    let ignored = Ignored((try? String(contentsOf: root.appending(path: ".gitignore"), encoding: .utf8)) ?? "")
    func entries(_ directory: String) -> [String] {
      let names = try? FileManager.default.contentsOfDirectory(atPath: root.appending(path: directory).path)
      return (names ?? []).filter { !ignored.contains($0) && $0 != ".git" }.sorted()
    }
    var found: [TreeFile] = []
    func read(_ directory: String) {
      for name in entries(directory) {
        let path = directory.isEmpty ? name : "\(directory)/\(name)"
        var isDirectory: ObjCBool = false
        _ = FileManager.default.fileExists(atPath: root.appending(path: path).path, isDirectory: &isDirectory)
        if isDirectory.boolValue {
          read(path)
        } else if let text = try? String(contentsOf: root.appending(path: path), encoding: .utf8) {
          // Files that are not valid UTF-8 (images and captures) are skipped, because no rule reads them.
          found.append(TreeFile(path, text))
        }
      }
    }
    read("")
    files = found
    manifest = Manifest(found.first { $0.path == "Package.swift" }?.text ?? "")
    topLevel = entries("")
    let paths = found.map(\.path).filter { $0.hasPrefix("Sources/") || $0.hasPrefix("Tests/") }
    grouped = Set(paths.map { $0.split(separator: "/").prefix(3).joined(separator: "/") }).sorted()
  }

  var swift: [TreeFile] { files.filter { $0.swift != nil } }

  /// The source files: Swift, C, Go and shell files, and scripts that start with a shebang.
  var code: [TreeFile] {
    files.filter { file in
      [".swift", ".h", ".c", ".go", ".sh"].contains { file.name.hasSuffix($0) }
        || file.lines.first?.hasPrefix("#!") == true
    }
  }
}

/// Matches names against the few pattern forms that the project's .gitignore uses: `name`, `name/`, `name*`, `*name`.
struct Ignored {
  private let patterns: [String]

  init(_ text: String) {
    patterns = text.split(separator: "\n").map { $0.hasSuffix("/") ? String($0.dropLast()) : String($0) }
  }

  func contains(_ name: String) -> Bool {
    patterns.contains { pattern in
      if pattern.hasPrefix("*") { return name.hasSuffix(pattern.dropFirst()) }
      if pattern.hasSuffix("*") { return name.hasPrefix(pattern.dropLast()) }
      return name == pattern
    }
  }
}
