import JSON

/// The number of batches, pools (stored collections of task inputs) and bytes that a backup, restore or import copied.
struct JournalTotals: Sendable {
  var batches = 0
  var pools = 0
  var bytes = 0

  /// Prints the totals.
  ///
  /// - Parameter verb: the action in the past tense, such as "restored".
  func report(_ verb: String, asJSON: Bool = false) {
    guard asJSON else {
      let batches = "\(Quantity.count(batches)) \(batches == 1 ? "batch" : "batches")"
      return Terminal.say(
        "\(verb) \(batches) and \(Quantity.counted(pools, "pool")), \(Quantity.counted(bytes, "byte"))")
    }
    let json = JSONValue.object {
      $0.member("batches", batches)
      $0.member("pools", pools)
      $0.member("bytes", bytes)
    }
    Terminal.write(json.line)
  }
}
