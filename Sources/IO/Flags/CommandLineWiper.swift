import Glibc

/// Takes a word of this process's command line out of what process lists show.
package enum CommandLineWiper {
  /// Also finds it as the value in `--flag=value`.
  package static func wipe(_ word: String) {
    for index in 1..<max(1, Int(CommandLine.argc)) {
      guard let argument = CommandLine.unsafeArgv[index], case let text = String(cString: argument),
        text == word || text.hasSuffix("=\(word)")
      else { continue }
      let count = min(word.utf8.count, strlen(argument))
      memset(argument + strlen(argument) - count, Int32(UInt8(ascii: "x")), count)
    }
  }
}
