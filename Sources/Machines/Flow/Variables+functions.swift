internal import JSON
internal import Substitution

/// Applies the functions of a placeholder, such as `trim` and `url` in `{{name|trim|url}}`, to a variable's value.
extension Variables {
  /// Applies the reference's functions in order. `spend` charges each one to the work budget, which limits how much a
  /// task computes without yielding.
  mutating func applyingFunctions(_ found: ResolvedValue, of reference: Reference) throws(FlowFailure) -> ResolvedValue
  {
    let isNumber = if case .value(let value) = found { value.kind == .number } else { false }
    var result = PlaceholderValue(try text(of: found), isNumber: isNumber)
    for function in reference.functions {
      // Each function has a fixed cost, plus one unit per byte.
      try spend(16 + result.text.count)
      do throws(TextFunction.Failure) { try result.apply(function) } catch {
        throw FlowFailure(.assertion, "{{\(reference.text)}}: \(error.message)")
      }
      try checkRenderedSize(result.text.count)
    }
    return .value(result.value)
  }
}
