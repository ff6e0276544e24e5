import Flags
import JSON

/// Fuzzes the JSON file of `--flags-from`, which holds a command line. No value in it may be interpreted as another
/// flag or as an operand.
func fuzzFlagDocuments(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let declared: [AnyFlag] = [
    Flag("a", .boolean, "", env: .ignored), Flag("b", .value("JSON"), "", env: .ignored),
    Flag("c", .list("NAME"), "", env: .ignored), Flag("d", .repeated("K=V"), "", env: .ignored),
    Flag("e", .repeated("K: V"), "", env: .ignored),
  ]
  let bytes = Array(input(start, count))
  guard let document = try? FlagDocument(bytes, declared: declared) else { return 0 }
  let flags = unwrap(try? document.scan(with: []), "the scanner refuses a valid document")
  let names = unwrap(try? JSONValue.parse(bytes), "it is not JSON").fields.keys
  for flag in declared where flags.has(flag) {
    require(names.contains { $0.hasPrefix(flag.name) }, "a value has set --\(flag.name)")
  }
  require(flags.operands.isEmpty || names.contains("--"), "a value has become an operand")
  return 0
}
