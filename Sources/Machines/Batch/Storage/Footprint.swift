/// The bytes that batches and pools hold in the journal, and an estimate of those that they will still write.
package struct Footprint: AdditiveArithmetic, Sendable {
  /// A result is assumed to be so much larger than its task.
  static let resultOverhead = 256
  /// About the framing of a task or an item in its log.
  private static let recordOverhead = 32

  package static let zero = Footprint()

  package var stored: Int
  package var reserved: Int

  package init(stored: Int = 0, reserved: Int = 0) { (self.stored, self.reserved) = (stored, reserved) }

  package init(task json: ArraySlice<UInt8>) {
    stored = json.count + Self.recordOverhead
    reserved = stored + Self.resultOverhead
  }

  package init(item json: ArraySlice<UInt8>) {
    stored = json.count + Self.recordOverhead
    reserved = Self.reserved(forItems: 1, recordBytes: stored)
  }

  /// An item becomes a task of about its size, and that has a result.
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
