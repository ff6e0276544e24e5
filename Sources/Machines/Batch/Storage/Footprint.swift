/// The journal space, in bytes, that batches and pools use (`stored`) and are expected to need later (`reserved`). A
/// pool is a named collection of items, which are inputs that later become tasks.
package struct Footprint: AdditiveArithmetic, Sendable {
  /// A result is assumed to be this many bytes larger than its task.
  static let resultOverhead = 256
  /// The approximate size of the record framing around a task or an item in the journal.
  private static let recordOverhead = 32

  package static let zero = Footprint()

  package var stored: Int
  package var reserved: Int

  package init(stored: Int = 0, reserved: Int = 0) {
    self.stored = stored
    self.reserved = reserved
  }

  package init(task json: ArraySlice<UInt8>) {
    stored = json.count + Self.recordOverhead
    reserved = stored + Self.resultOverhead
  }

  package init(item json: ArraySlice<UInt8>) {
    stored = json.count + Self.recordOverhead
    reserved = Self.reserved(forItems: 1, recordBytes: stored)
  }

  /// Each item later produces a task of about the same size, and that task produces a result.
  package static func reserved(forItems count: Int, recordBytes: Int) -> Int {
    2 * recordBytes + count * resultOverhead
  }

  package var total: Int { stored + reserved }

  package static func + (left: Footprint, right: Footprint) -> Footprint {
    Footprint(stored: left.stored + right.stored, reserved: left.reserved + right.reserved)
  }

  package static func - (left: Footprint, right: Footprint) -> Footprint {
    Footprint(stored: left.stored - right.stored, reserved: left.reserved - right.reserved)
  }
}
