import Foundation

/// The targets that Package.swift declares and their dependencies, parsed from its text.
struct Manifest: Equatable {
  /// A `program` is an executable outside `Sources`, like one that a user would write. A `shared` target contains
  /// support code for tests.
  enum Kind { case system, product, program, shared, test }

  struct Target: Equatable {
    let name: String
    let kind: Kind
    let dependencies: [String]
    /// The target's directory, relative to the package root.
    let directory: String
    /// The line of Package.swift that declares it.
    let line: Int
    /// Whether the target is declared with `machine(…)`. Such a target does no I/O and imports no system modules.
    var isPure = false
  }

  /// A directory of `Sources`. Its targets may depend only on targets of the same layer or a lower one.
  struct Layer: Equatable {
    let name: String
    let targets: [String]
  }

  let targets: [Target]
  /// The layers, lowest first.
  let layers: [Layer]

  func layerIndex(of target: String) -> Int? { layers.firstIndex { $0.targets.contains(target) } }

  func target(_ name: String) -> Target? { targets.first { $0.name == name } }

  /// Returns the target that contains a file, such as `Net` for `Sources/IO/Net/Server/HTTPServer.swift`.
  func target(of file: TreeFile) -> Target? { targets.first { file.path.hasPrefix($0.directory + "/") } }

  init(_ text: String) {
    let code = SourceText(text).code.joined(separator: "\n")
    // In `code`, comments are replaced by spaces and offsets are unchanged, so a match there is never inside a comment.
    let all = Array(text.utf8)
    let codeBytes = Array(code.utf8)
    let layers = Self.layers(in: text)
    var found: [Target] = []
    for (opening, kind) in Self.openings {
      for start in Self.offsets(of: Array(opening.utf8), in: codeBytes) {
        let end = Self.closing(from: start, in: codeBytes)
        let call = String(decoding: all[start..<end], as: UTF8.self)
        let names = Self.literals(call)
        // Skip the manifest's helper functions. They have no literal name, but may have a string as a default value.
        guard let name = names.first, !call.contains("name: String"), !call.contains("name: name") else { continue }
        let line = 1 + all[..<start].count { $0 == UInt8(ascii: "\n") }
        let full = kind == .test ? name + "Tests" : name
        let directory =
          switch kind {
          case .program: names.count > 1 ? names[1] : ""
          case .shared: "Tests/Support/\(name)"
          case .test: "Tests/\(call.firstMatch(of: /kind: "(\w+)"/)?.1 ?? "Unit")/\(full)"
          case .system, .product: "Sources/\(layers.first { $0.targets.contains(name) }?.name ?? "")/\(name)"
          }
        found.append(
          Target(
            name: full, kind: kind, dependencies: kind == .system ? [] : Self.dependencies(call), directory: directory,
            line: line,
            isPure: opening == "machine("))
      }
    }
    targets = found.sorted { $0.line < $1.line }
    self.layers = layers
  }

  private static func layers(in text: String) -> [Layer] {
    guard let table = text.firstMatch(of: /(?s)let layers\W.*?\n\]/)?.0 else { return [] }
    return table.matches(of: /"(\w+)": \[([^\]]*)\]/).map { Layer(name: String($0.1), targets: literals(String($0.2))) }
  }

  /// The text that starts each kind of target declaration.
  private static let openings: [(String, Kind)] = [
    (".systemLibrary(", .system), ("machine(", .product), ("target(\"", .product),
    ("target(\n      \"", .product), (".executableTarget(", .product),
    ("program(\"", .program), ("sharedByTests(\"", .shared), ("tests(", .test),
  ]

  private static func offsets(of needle: [UInt8], in bytes: [UInt8]) -> [Int] {
    guard bytes.count >= needle.count else { return [] }
    return (0...(bytes.count - needle.count)).filter { bytes[$0..<($0 + needle.count)].elementsEqual(needle) }
  }

  /// The offset of the parenthesis that closes the call, counted in text without strings and comments.
  private static func closing(from start: Int, in codeBytes: [UInt8]) -> Int {
    var depth = 0
    for offset in start..<codeBytes.count {
      if codeBytes[offset] == UInt8(ascii: "(") { depth += 1 }
      guard codeBytes[offset] == UInt8(ascii: ")") else { continue }
      depth -= 1
      if depth == 0 { return offset }
    }
    return codeBytes.count
  }

  /// The strings in the first square brackets of a target's declaration.
  private static func dependencies(_ call: String) -> [String] {
    guard let open = call.firstIndex(of: "["), let close = call[open...].firstIndex(of: "]") else { return [] }
    return literals(String(call[open...close]))
  }

  private static func literals(_ text: String) -> [String] {
    text.split(separator: "\"", omittingEmptySubsequences: false).enumerated()
      .compactMap { $0.offset % 2 == 1 ? String($0.element) : nil }
  }
}
