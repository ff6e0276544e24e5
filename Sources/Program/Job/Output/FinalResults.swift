package import Messages

/// Receives all final results of a job that has state on disk, in input order.
package protocol ResultObserver: AnyObject {
  /// Called before the complete set of results is passed to `add`. Some of them may have been passed before.
  func begin()
  func add(_ result: ArraySlice<UInt8>)
  /// Returns the result as the output should show it, without the parts that are meant only for this observer.
  func shown(_ result: ArraySlice<UInt8>) -> ArraySlice<UInt8>
}

extension ResultObserver {
  package func shown(_ result: ArraySlice<UInt8>) -> ArraySlice<UInt8> { result }
}

/// Passes the final results of a job that has state on disk to its observers, and to its output file if it has one.
///
/// Guarded by: the loop's thread, on which the command runs.
package final class FinalResults: JobOutput {
  private let file: AtomicOutput?
  private let observers: [any ResultObserver]
  /// The warnings that the results contain.
  @exclusivity(unchecked) package private(set) var warnings = WarningCounts()

  package init(
    _ choice: OutputChoice, to output: OutputFile?, observers: [any ResultObserver],
    emit: @escaping (OutputEvent) -> Void
  ) {
    file = output.map { AtomicOutput(choice, $0, emit: emit) }
    self.observers = observers
  }

  package var isFile: Bool { file != nil }
  package var isEmpty: Bool { file?.isEmpty ?? true }
  /// Nil without a file, and before `begin`.
  package var writer: ResultWriter? { file?.writer }

  package func begin() throws {
    for observer in observers { observer.begin() }
    try file?.begin()
  }

  package func add(_ result: ArraySlice<UInt8>) {
    for observer in observers { observer.add(result) }
    writer?.add(observers.reduce(result) { $1.shown($0) })
    warnings.add(ofResult: result)
  }

  package func keepPrevious() throws { try file?.keepPrevious() }
  package func publish() throws { try file?.publish() }
}
