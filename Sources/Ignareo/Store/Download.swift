/// An `http` task with the argument `save`.
enum Download {
  /// Nil if the task saves nothing.
  static func prepare(_ arguments: HTTPArguments) -> PreparedTask? { nil }
}
