internal import JSON
internal import Substitution

/// Applies the functions of a placeholder, such as `trim` and `url` in `{{name|trim|url}}`, to a variable's value.
extension Variables {
  /// Applies the reference's functions in order. `spend` charges each one to the work budget, which limits how much a
  /// task computes without yielding.
  mutating func changed(_ found: Found, by reference: Reference) throws(FlowFailure) -> Found {
    let isNumber = if case .value(let value) = found { value.kind == .number } else { false }
    var filling = PlaceholderValue(try text(of: found), isNumber: isNumber)
    for function in reference.functions {
      try spend(16 + filling.text.count)
      do throws(TextFunction.Failure) { try filling.apply(function) } catch {
        throw FlowFailure(.assertion, "{{\(reference.text)}}: \(error.message)")
      }
      try checkRendered(filling.text.count)
    }
    return .value(filling.value)
  }
}
