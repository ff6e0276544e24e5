import Glibc

typealias FuzzTarget = @Sendable (UnsafePointer<UInt8>?, Int) -> CInt

/// The fuzz target that the environment variable `FUZZ_TARGET` selects. The script `fuzz` generates the table
/// `fuzzTargets` from the function `fuzzNAME` in each file `Targets/NAME.swift`.
private let selected: FuzzTarget = {
  let name = getenv("FUZZ_TARGET").map { String(cString: $0) } ?? ""
  return unwrap(fuzzTargets[name], "set FUZZ_TARGET to one of \(fuzzTargets.keys.sorted())")
}()

/// The entry point that libFuzzer calls with each input.
@c(LLVMFuzzerTestOneInput)
public func testOneInput(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt { selected(start, count) }
