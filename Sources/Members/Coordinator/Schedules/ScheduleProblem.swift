import Net

/// The HTTP error responses about schedules.
enum ScheduleProblem {
  static func missing(_ name: String) -> Problem {
    Problem(
      status: 404, code: "no_schedule", title: "No such schedule",
      detail: "GET /schedules lists the schedules; PUT /schedules/{name} creates one.", instance: "/schedules/\(name)")
  }

  static let tooMany = Problem(
    status: 409, code: "too_many_schedules", title: "Too many schedules",
    detail: "A coordinator has at most \(CoordinatorLimits.maxSchedules) schedules; drop an unused one.")

  static let tooLarge = Problem(
    status: 413, code: "too_large", title: "The batch is too large; nothing was stored",
    detail: "The batch of a schedule has at most \(CoordinatorLimits.maxScheduledBytes) bytes (1 MiB). Split it, or "
      + "submit it from cron with an idempotency key.")

  /// The same error, for a submission that is the member `batch` of the request.
  static func inBatch(_ error: Problem) -> Problem {
    var problem = error
    problem.detail = "batch: \(error.detail)"
    problem.errors = error.errors.map { Problem.ErrorDetail(pointer: "/batch\($0.pointer ?? "")", detail: $0.detail) }
    return problem
  }

  static func definitionInUse(of name: String) -> Problem {
    Problem(
      status: 409, code: "schedule_definition", title: "The batch stores a schedule",
      detail: "Use the schedule: `ignareo schedule \(name) pause`, `resume` or `drop`.", instance: "/schedules/\(name)")
  }
}
