// swift-tools-version: 6.2
import PackageDescription

// A user's package, with default settings. `test_programs.py` builds a copy of it outside the checkout.
let programs = ["AnyTask", "Definitions", "FoundationTypes", "Select", "UnitTest", "Embedded", "Paced", "Client"]

let package = Package(
  name: "Shop",
  dependencies: [.package(url: Context.environment["LIBRARY_URL"] ?? "", branch: "main")],
  targets: programs.map { .executableTarget(name: $0, dependencies: [.product(name: "Ignareo", package: "ignareo")]) })
