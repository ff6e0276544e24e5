/// The outcome of one check of `ignareo doctor`, with a suggested fix if something is wrong.
struct Diagnosis: Equatable {
  let subject: String
  let isOK: Bool
  let text: String
  var remedy: String?

  static func ok(_ subject: String, _ text: String) -> Diagnosis {
    Diagnosis(subject: subject, isOK: true, text: text)
  }

  /// A check that passed, but with a recommendation.
  static func advice(_ subject: String, _ text: String, _ remedy: String) -> Diagnosis {
    Diagnosis(subject: subject, isOK: true, text: text, remedy: remedy)
  }

  static func failed(_ subject: String, _ text: String, _ remedy: String) -> Diagnosis {
    Diagnosis(subject: subject, isOK: false, text: text, remedy: remedy)
  }
}
