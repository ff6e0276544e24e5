import Flags
import Loop

/// Adds hints to usage errors when the user passes a curl option that `ignareo` lacks or interprets differently.
enum CurlHints {
  private static let jsonHint =
    "prints the summary as JSON; to send a JSON body, pass -H 'Content-Type: application/json' -d BODY"

  /// Returns `error` with a hint if it concerns such a curl option and `command` sends requests. Returns other errors
  /// unchanged.
  static func explaining(_ error: UsageError, of command: Command) -> UsageError {
    func has(_ flag: AnyFlag) -> Bool { command.flags.contains { $0 === flag } }
    guard has(.header) else { return error }
    let fix =
      has(.task)
      ? #"--task http --arg verify_tls=false, or put "verify_tls":false into the args of a --template"#
      : "--arg verify_tls=false"
    let insecure = "unknown; to accept any certificate, pass \(fix)"
    let rate = "unknown; for a rate limit, pass --limit 5/s or --limit 100/m"
    let hints = ["-k": insecure, "--insecure": insecure, "--rate": rate, "--json": has(.data) ? jsonHint : nil]
    for case (let flag, let hint?) in hints where error.text.hasPrefix("flag \(flag): ") {
      return UsageError(origin: "flag \(flag)", reason: hint)
    }
    return error
  }

  /// Throws if the user wrote curl's `--json BODY`. In `ignareo`, `--json` takes no value, so the body is parsed as an
  /// operand.
  static func checkJSON(_ flags: ScannedFlags) throws(UsageError) {
    guard flags.isOnCommandLine(.json), flags.operands.contains(where: isBody) else { return }
    throw flags.error(.json, jsonHint)
  }

  private static func isBody(_ operand: String) -> Bool {
    operand.first.map("{[@".contains) == true && !Directory.exists(operand)
  }
}
