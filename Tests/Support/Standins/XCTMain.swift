// Links libm, which the pure targets call through the standard library.
import Glibc
import Testing

/// The entry point of the test executable. SwiftPM's generated entry point discovers XCTest cases in the compiler's
/// index, which takes a third of the build time, and this package has no XCTest cases. `Tests/run` installs this file
/// where SwiftPM looks for an entry point, but only during its own build, because `swift test` runs no tests with it.
@main enum XCTMain {
  static func main() async { await Testing.__swiftPMEntryPoint() as Never }
}
