/// Style rules that confine certain calls to one part of the code. Only the event loop creates Swift tasks, only the
/// `Main` target prints, and only the file layer makes the system calls that affect durability.
enum Calls {
  /// Reports `Task { }`, `Task(…)`, `Task.detached`, `Task.immediate` and `Task.sleep` outside Sources/IO/Loop.
  static func bareTask(_ file: TreeFile) -> [Violation] {
    guard file.path.hasPrefix("Sources/"), file.target != "Loop" else { return [] }
    return file.violations(aboutCode: { line in
      for rest in occurrences(of: "Task", in: line) {
        if rest.hasPrefix(".sleep") {
          return "Task.sleep wakes on a foreign thread: use the loop's timers, `loop.sleep(for:)`"
        }
        let opening = rest.drop { $0 == " " }.first
        let generic = opening == "<" && rest.contains(where: { $0 == "{" || $0 == "(" })
        if opening == "{" || opening == "(" || generic || rest.hasPrefix(".detached") || rest.hasPrefix(".immediate") {
          return "a bare Task runs off the loop and pays two thread switches a wait: use `loop.spawn { … }`"
        }
      }
      return nil
    })
  }

  /// Reports `print(`, `debugPrint(` and `dump(` in the sources outside Sources/Program/Main.
  static func print(_ file: TreeFile) -> [Violation] {
    guard file.path.hasPrefix("Sources/"), file.target != "Main" else { return [] }
    return file.violations(aboutCode: { line in
      for call in ["print", "debugPrint", "dump"] where occurrences(of: call, in: line).contains(where: opensCall) {
        return "\(call)( writes to standard output, which holds data only: log an event with `Log`, or return the text"
      }
      return nil
    })
  }

  private static let fileCalls = [
    "mkstemp", "mkostemp", "mkdir", "mkdirat", "rename", "renameat", "fsync", "fdatasync", "syncfs", "pwrite",
    "opendir",
    "fdopendir",
  ]

  /// Reports the `fileCalls` in the sources outside the file layer, Sources/IO/Loop/Files.
  static func fileSystem(_ file: TreeFile) -> [Violation] {
    guard file.path.hasPrefix("Sources/"), !file.path.hasPrefix("Sources/IO/Loop/Files/") else { return [] }
    return file.violations(aboutCode: { line in
      let call = fileCalls.first { call in
        guard line.mentions(call), !line.mentions("func \(call)") else { return false }
        return (occurrences(of: call, in: line) + occurrences(of: "Glibc.\(call)", in: line)).contains(where: opensCall)
      }
      return call.map { "\($0)( belongs to the file layer: use `File`, `Directory` or `AtomicFile`" }
    })
  }

  private static func opensCall(_ rest: Substring) -> Bool { rest.first == "(" }

  /// Returns the remainder of the line after each occurrence of `word` as a complete identifier. Member accesses
  /// (`x.word`) do not count.
  static func occurrences(of word: String, in line: String) -> [Substring] {
    guard line.mentions(word) else { return [] }
    var found: [Substring] = []
    var rest = line[...]
    while let range = rest.firstRange(of: word) {
      let before = range.lowerBound == line.startIndex ? " " : line[line.index(before: range.lowerBound)]
      let after = rest[range.upperBound...]
      if !isIdentifierCharacter(before), before != ".", after.first.map(isIdentifierCharacter) != true {
        found.append(after)
      }
      rest = after
    }
    return found
  }

  private static func isIdentifierCharacter(_ character: Character) -> Bool {
    character.isLetter || character.isNumber || character == "_" || character == "`"
  }
}
