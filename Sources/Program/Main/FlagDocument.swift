import Flags
import JSON

extension AnyFlag {
  static let flagsFrom = Flag(
    "flags-from", .value("FILE"), "read flags from a JSON object, which keeps secrets off the command line",
    group: .programs, env: .ignored)
}

/// The contents of `--flags-from FILE`: a command line written as a JSON object. Unlike real arguments, the file is not
/// visible in the process list and needs no shell quoting.
///
/// The command's flag declarations determine how each JSON value is converted to arguments.
struct FlagDocument {
  static let maxBytes = 16 << 20
  /// The JSON key whose value holds the operands (positional arguments).
  private static let operandsName = "--"

  private var arguments: [String] = []
  private var operands: [String] = []
  private let scanner: FlagScanner

  /// Parses the document. Error messages never quote a value, because the value may be a secret.
  init(_ bytes: [UInt8], declared: [AnyFlag]) throws(UsageError) {
    scanner = FlagScanner(declared)
    guard bytes.count < Self.maxBytes, let members = (try? JSONValue.parse(bytes))?.members else {
      throw Self.error(AnyFlag.flagsFrom.name, "needs a JSON object of less than 16 MiB, such as {\"limit\":\"5/s\"}")
    }
    for (key, value) in members {
      guard key.string != Self.operandsName else {
        operands += (value.elements ?? [value]).map(Self.text)
        continue
      }
      let name = key.string.replacing("_", with: "-")
      // A repeatable flag may also be named in the plural, such as `headers` for `--header`.
      let plural = declared.first { $0.name + "s" == name && $0.isRepeatable }
      guard let flag = declared.first(where: { $0.name == name }) ?? plural, flag !== AnyFlag.flagsFrom else {
        throw scanner.unknownFlagError("--" + name)
      }
      arguments += try Self.arguments(for: value, of: flag, named: name)
    }
  }

  /// Parses the document's flags together with the real command line.
  ///
  /// - Parameter commandLine: the real arguments, which are placed after the document's flags and before its operands.
  func scan(with commandLine: [String]) throws(UsageError) -> ScannedFlags {
    var flags = try scanner.scan(arguments + commandLine)
    flags.operands += operands
    return flags
  }

  /// Converts one member of the document to command-line arguments. In the cases below, `operand` is the placeholder
  /// that the help page shows for the flag's value, such as `FILE` or `K=V`.
  private static func arguments(for value: JSONValue, of flag: AnyFlag, named name: String) throws(UsageError)
    -> [String]
  {
    let texts: [String]
    switch (flag.valueKind, value.kind) {
    case (_, .null): return []
    case (.boolean, .bool): return value.bool == true ? ["--" + flag.name] : []
    case (.boolean, _): throw error(name, "takes true or false: \(flag.summary)")
    case (_, .string), (_, .number): texts = [text(value)]
    case (.value(let operand), .object) where operand.hasPrefix("JSON"): texts = [value.text]
    case (.list, .array), (.repeated, .array): texts = (value.elements ?? []).map(text)
    // An object becomes one `key=value` or `key: value` argument for each member, as the placeholder prescribes.
    case (.repeated(let operand), .object) where operand.contains("=") || operand.contains(": "):
      let separator = operand.contains("=") ? "=" : ": "
      texts = (value.members ?? []).filter { !$0.value.isNull }.map { $0.key.string + separator + text($0.value) }
    case (.value(let operand), _), (.list(let operand), _), (.repeated(let operand), _):
      throw error(name, "takes \(operand) as text: \(flag.summary)")
    }
    // A real argument cannot contain NUL either, and NUL would truncate a path.
    guard !texts.contains(where: { $0.utf8.contains(0) }) else { throw error(name, "contains a NUL character") }
    // The scanner splits `--name=value` by `Character`, so a value that starts with a combining mark would merge with
    // the `=`. That form is therefore used only for values that look like flags.
    return texts.flatMap { $0.hasPrefix("--") ? ["--\(flag.name)=\($0)"] : ["--" + flag.name, $0] }
  }

  private static func text(_ value: JSONValue) -> String { value.string ?? value.text }
  private static func error(_ name: String, _ reason: String) -> UsageError {
    UsageError(origin: "flag --" + name, reason: reason)
  }
}
