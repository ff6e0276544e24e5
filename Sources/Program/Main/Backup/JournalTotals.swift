import JSON

/// What a backup, a restore or an import has copied.
struct JournalTotals: Sendable {
  var batches = 0
  var pools = 0
  var bytes = 0

  /// - Parameter verb: in the past tense.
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
