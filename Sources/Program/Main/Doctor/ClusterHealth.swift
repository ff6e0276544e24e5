import Clockwork
import HTTP
import IgnareoClient
import JSON
import Loop
import Net

/// The cluster checks of `ignareo doctor`: whether the coordinators are reachable and ready, and which problems they
/// report about the nodes.
enum ClusterHealth {
  /// The maximum tolerated clock skew in seconds. Skew matters because members compare each other's timestamps with
  /// their own clocks.
  private static let maxClockSkewSeconds = 5

  /// Checks each configured coordinator, then the cluster as a whole.
  static func diagnoses(_ client: ClusterClient) async -> [Diagnosis] {
    var coordinatorDiagnoses: [Diagnosis] = []
    var date: String?
    var anyResponded = false
    for url in client.group.listed {
      let (diagnosis, response) = await check(url, client)
      coordinatorDiagnoses.append(diagnosis)
      date = date ?? response?.headers["Date"]
      anyResponded = anyResponded || response != nil
    }
    guard anyResponded else { return coordinatorDiagnoses }
    let clock = [clock(date, now: Int(WallClock.now.milliseconds / 1_000))].compactMap { $0 }
    return coordinatorDiagnoses + clock + (await nodes(client.withoutWaiting))
  }

  /// Checks one coordinator.
  ///
  /// - Returns: the diagnosis, and the server's response to `/readyz` if the server is a reachable coordinator.
  private static func check(
    _ url: CoordinatorURL, _ client: ClusterClient
  ) async -> (Diagnosis, CoordinatorCall.Response?) {
    func get(_ path: String) async throws(HTTPClientError) -> CoordinatorCall.Response {
      var request = client.request(path)
      request.timeout = .seconds(5)
      return try await CoordinatorCall(request, at: url, client.coordinator).fetch().get()
    }
    do throws(HTTPClientError) {
      let readiness = try await get("/readyz")
      // A node also responds to `/readyz`, so identify a coordinator by `/batches`, which a node does not serve.
      let batches = try await get("/batches?limit=1")
      if batches.status == 404 {
        return (.failed("coordinator", "\(url) is not a coordinator, perhaps a node", "pass --coordinator URL"), nil)
      }
      let location = batches.status == 307 ? batches.headers["Location"] : nil
      if let active = location.flatMap({ CoordinatorURL(location: $0, of: "/batches") }) {
        return (.ok("coordinator", "\(url) is a standby of \(active)"), readiness)
      }
      return (ready(url.description, readiness.status, readiness.body), readiness)
    } catch {
      let fix =
        error.certificate == .server
        ? "renew its certificate with `ignareo certs issue NAME`, or pass its CA: --ca FILE"
        : "start one with `ignareo up`, or set its address: --coordinator URL"
      return (.failed("coordinator", "\(url) cannot be reached: \(error.message)", fix), nil)
    }
  }

  static func ready(_ base: String, _ status: Int, _ body: [UInt8]) -> Diagnosis {
    guard status != 200 else { return .ok("coordinator", "\(base) is ready") }
    let detail = (try? JSONValue.parse(body))?["detail"]?.string
    return .failed(
      "coordinator", "\(base) responds with \(status)",
      detail ?? "check that this is a coordinator's URL, or pass another with --coordinator")
  }

  static func clock(_ date: String?, now: Int) -> Diagnosis? {
    guard let coordinatorTime = date.flatMap({ HTTPDate.unixSeconds($0) }) else { return nil }
    let skew = abs(Int(coordinatorTime) - now)
    guard skew > maxClockSkewSeconds else { return .ok("clock", "in sync with the coordinator") }
    return .failed("clock", "\(skew) s offset from the coordinator", "synchronize both machines with NTP")
  }

  private static func nodes(_ client: ClusterClient) async -> [Diagnosis] {
    let response: JSONValue
    do throws(Failure) { response = try await client.poll("/nodes") } catch {
      guard error.status != .unreachable else {
        return [.failed("cluster", "no active coordinator was reached", error.text)]
      }
      // This is only advice, because a probe without a token may rely on the exit status.
      return [.advice("cluster", "its nodes and problems were not checked", error.text)]
    }
    let problems = NodeGroup.withProblems(in: response).map { group -> Diagnosis in
      let finding = "\(group.names) \(group.members.count == 1 ? "has" : "have") a problem"
      return group.isWarning ? .advice("node", finding, group.text) : .failed("node", finding, group.text)
    }
    let startCommand = firstNodeCommand(response, isSecured: client.hasCA)
    let count =
      startCommand.map { .failed("nodes", "none is alive: batches wait", $0) }
      ?? Diagnosis.ok("nodes", "\(Quantity.counted(response["cluster"]?["alive"]?.int ?? 0, "node")) alive")
    let certificates = CertificateHealth.diagnoses(response["nodes"]?.elements ?? [], now: WallClock.now)
    return [count] + problems.prefix(10) + certificates + (await otherProblems(client, response))
  }

  /// Fetches and converts `GET /problems`.
  private static func otherProblems(_ client: ClusterClient, _ nodes: JSONValue) async -> [Diagnosis] {
    do throws(Failure) { return otherProblems(try await client.poll("/problems"), nodes: nodes) } catch {
      return [.advice("problem", "the list of problems was not read", error.text)]
    }
  }

  /// Converts the problems that no other check covers. Only full storage fails the command. The others are advice,
  /// because scripts depend on its exit status, and tasks without a node are normal in a cluster that scales from zero.
  ///
  /// - Parameters:
  ///   - response: the body of `GET /problems`.
  ///   - nodes: the body of `GET /nodes`.
  static func otherProblems(_ response: JSONValue, nodes: JSONValue) -> [Diagnosis] {
    let reported = Set((nodes["nodes"]?.elements ?? []).filter { $0["problem"] != nil }.map { $0["name"]?.string })
    let others = (response["problems"]?.elements ?? []).compactMap { problem -> Diagnosis? in
      func text(_ name: String) -> String { problem[name]?.string ?? "?" }
      // Certificates have their own check, and so do the problems of nodes that `GET /nodes` reports.
      guard text("kind") != "certificate", text("kind") != "node" || !reported.contains(text("subject")) else {
        return nil
      }
      if text("kind") == "storage_full" { return .failed("storage", "the coordinator is full", text("message")) }
      return .advice("problem", "\(text("subject")): \(text("kind")) (\(text("severity")))", text("message"))
    }
    guard let omitted = response["omitted"]?.int, omitted > 0 else { return others }
    let more = "\(Quantity.count(omitted)) more are not listed"
    return others + [.advice("problem", more, "the metric ignareo_problems counts all by kind")]
  }

  /// Returns the command line that starts the cluster's first node, or nil if a node is already alive. `response` is
  /// the body of `GET /nodes`.
  static func firstNodeCommand(_ response: JSONValue, isSecured: Bool) -> String? {
    guard response["cluster"]?["alive"]?.int ?? 0 == 0 else { return nil }
    let coordinator = response["nodes"]?.elements?.first { node in
      node["role"]?.string == "coordinator" && node["state"]?.string == "alive"
    }
    let secureFlag = isSecured ? " --secure NODE-DIR" : coordinator?["open"]?.bool == true ? " --insecure" : ""
    return "ignareo node --join \(coordinator?["gossip"]?.string ?? "HOST:PORT")\(secureFlag)"
  }
}
