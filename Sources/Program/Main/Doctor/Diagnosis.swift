/// What `doctor` found out about one thing, and the way out where something is wrong.
struct Diagnosis: Equatable {
  let subject: String
  let isWell: Bool
  let text: String
  var wayOut: String?

  static func well(_ subject: String, _ text: String) -> Diagnosis {
    Diagnosis(subject: subject, isWell: true, text: text)
  }

  /// It works, and could be better.
  static func advice(_ subject: String, _ text: String, _ wayOut: String) -> Diagnosis {
    Diagnosis(subject: subject, isWell: true, text: text, wayOut: wayOut)
  }

  static func ill(_ subject: String, _ text: String, _ wayOut: String) -> Diagnosis {
    Diagnosis(subject: subject, isWell: false, text: text, wayOut: wayOut)
  }
}
