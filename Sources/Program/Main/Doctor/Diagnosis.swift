/// The outcome of one check of `ignareo doctor`, with a suggested fix if something is wrong.
struct Diagnosis: Equatable {
  let subject: String
  let isWell: Bool
  let text: String
  var wayOut: String?

  static func well(_ subject: String, _ text: String) -> Diagnosis {
    Diagnosis(subject: subject, isWell: true, text: text)
  }

  /// A check that passed, but with a recommendation.
  static func advice(_ subject: String, _ text: String, _ wayOut: String) -> Diagnosis {
    Diagnosis(subject: subject, isWell: true, text: text, wayOut: wayOut)
  }

  static func ill(_ subject: String, _ text: String, _ wayOut: String) -> Diagnosis {
    Diagnosis(subject: subject, isWell: false, text: text, wayOut: wayOut)
  }
}
