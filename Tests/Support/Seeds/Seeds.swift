/// The seeds that a slow simulation or property test tries.
package enum Seeds {
  /// Returns all seeds under `Tests/run`. Under `swift test`, which does not optimize the state machines, returns only
  /// the first tenth.
  package static func of<Seed>(_ all: some Collection<Seed>) -> [Seed] {
    #if TESTS_RUN
      Array(all)
    #else
      Array(all.prefix(max(1, all.count / 10)))
    #endif
  }
}
