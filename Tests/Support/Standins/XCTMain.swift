// Links libm, which the pure targets call through the standard library.
import Glibc
import Testing

/// Where the program of all tests begins. The one that the package manager writes finds XCTest's cases in the
/// compiler's index, which takes a third of the build; there are none here. `Tests/run` puts it where the package
/// manager looks, for the time of its build alone: `swift test` runs nothing with it.
@main enum XCTMain {
  static func main() async { await Testing.__swiftPMEntryPoint() as Never }
}
