import Glibc

/// Hides a secret command-line argument from process listings such as `ps`, by overwriting it in `argv`.
package enum CommandLineWiper {
  /// Overwrites `secret` with `x` characters in every argument that equals `secret` or ends in `=` followed by
  /// `secret`, as in `--flag=SECRET`.
  package static func wipe(_ secret: String) {
    for index in 1..<max(1, Int(CommandLine.argc)) {
      guard let argument = CommandLine.unsafeArgv[index], case let text = String(cString: argument),
        text == secret || text.hasSuffix("=\(secret)")
      else { continue }
      let count = min(secret.utf8.count, strlen(argument))
      memset(argument + strlen(argument) - count, Int32(UInt8(ascii: "x")), count)
    }
  }
}
