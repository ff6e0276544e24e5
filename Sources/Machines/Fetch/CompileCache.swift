import JSON
import Messages

/// Caches the compiled values of one `http` argument, keyed by its JSON text. It keeps the few most recently compiled
/// texts.
struct CompileCache<Value> {
  private static var capacity: Int { 8 }
  private static var maxTextBytes: Int { 512 << 10 }

  private var entries: [(text: ArraySlice<UInt8>, value: Value)] = []

  mutating func value(
    of argument: Argument, compile: (Argument) throws(ArgumentError) -> Value
  ) throws(ArgumentError) -> Value {
    let text = argument.value.bytes
    if let index = entries.lastIndex(where: { $0.text == text }) { return entries[index].value }
    let value = try compile(argument)
    guard text.count <= Self.maxTextBytes else { return value }
    if entries.count == Self.capacity { entries.removeFirst() }
    entries.append((argument.value.detached.bytes, value))
    return value
  }
}
