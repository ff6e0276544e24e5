/// A callback that runs at most once; later calls do nothing.
package final class OnceCallback: @unchecked Sendable {
  // Guarded by: the thread of the event loop on which it was created.
  private var body: (() -> Void)?

  package init(_ body: @escaping () -> Void) { self.body = body }

  package func call() {
    let body = body
    self.body = nil
    body?()
  }
}
