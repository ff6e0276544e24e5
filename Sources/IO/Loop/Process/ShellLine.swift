import Glibc

/// Prepares a command line for `sh -c`.
enum ShellLine {
  /// Prefixes a simple command with `exec`, so that the command replaces the shell. Without `exec`, most shells stay
  /// alive as the command's parent. The caller would then signal and measure the shell instead of the command, and get
  /// the shell's exit status.
  ///
  /// Any other line, such as a pipeline, a list or an assignment, is returned unchanged.
  static func prefixingExec(_ line: String) -> String { isSimpleCommand(line) ? "exec \(line)" : line }

  /// Returns whether the line is a single external program with arguments. Returns false when in doubt, because `exec`
  /// cannot run a shell builtin or keyword.
  static func isSimpleCommand(_ line: String) -> Bool {
    guard !line.utf8.contains(where: { "|&;()`\n".utf8.contains($0) }) else { return false }
    let word = line.drop { $0 == " " }.prefix { $0 != " " }
    let isPlainName = word.utf8.allSatisfy { byte in
      switch byte {
      case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
        UInt8(ascii: "0")...UInt8(ascii: "9"):
        true
      default: "_./+-".utf8.contains(byte)
      }
    }
    return isPlainName && isExecutable(String(word))
  }

  /// Returns whether `name` is an executable file, searching `PATH` if it has no slash. This rules out the builtins
  /// that exist only inside the shell, such as `exec`, `exit`, `eval` and `.`.
  private static func isExecutable(_ name: String) -> Bool {
    guard !name.isEmpty else { return false }
    if name.contains("/") { return access(name, X_OK) == 0 }
    guard let path = getenv("PATH").map({ String(cString: $0) }) else { return false }
    return path.split(separator: ":").contains { access("\($0)/\(name)", X_OK) == 0 }
  }
}
