/// A closure that runs at its first call only.
package final class FirstCall: @unchecked Sendable {
  // Guarded by: the loop's thread of whoever made it.
  private var body: (() -> Void)?

  package init(_ body: @escaping () -> Void) { self.body = body }

  package func call() {
    let body = body
    self.body = nil
    body?()
  }
}
