internal import JSON
internal import Substitution

extension Variables {
  /// What the reference's functions make of what was found.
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
