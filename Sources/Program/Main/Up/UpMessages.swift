import Glibc
import JSON

/// The messages that `ignareo up` prints about its local cluster, and its check of the nodes' readiness.
enum UpMessages {
  /// The JSON line that signals on standard output that the whole cluster is ready.
  static func readyLine(coordinator: ReadyMember, nodes: [ReadyMember]) -> String {
    var writer = JSONWriter()
    writer.object {
      $0.member("event", "ready")
      $0.member("role", "up")
      $0.member("name", "up")
      $0.member("http", coordinator.http)
      $0.member("gossip", coordinator.gossip)
      $0.member("pid", getpid())
      $0.member("coordinator", "http://\(coordinator.http)")
      $0.member("children") {
        $0.array {
          for member in [coordinator] + nodes {
            $0.object {
              $0.member("role", member.role)
              $0.member("name", member.name)
              $0.member("http", member.http)
              $0.member("gossip", member.gossip)
              $0.member("pid", member.pid)
            }
          }
        }
      }
    }
    writer.endLine()
    return String(decoding: writer.bytes, as: UTF8.self)
  }

  static func announcement(nodes: Int, data: String) -> String {
    "starting \(Quantity.counted(nodes, "node")) and a coordinator, which keeps its batches in \(Table.printable(data))"
  }

  static func greeting(coordinator: ReadyMember, nodes: Int) -> String {
    let flag = coordinator.http == "127.0.0.1:55555" ? "" : " --coordinator http://\(coordinator.http)"
    return """
      \(Quantity.counted(nodes, "node")) and a coordinator are ready at http://\(coordinator.http)
        ignareo nodes\(flag)
        ignareo submit FILE\(flag)
      Ctrl-C stops them all.
      """
  }

  /// Counts the nodes in a `GET /nodes` response that are alive and whose capacity is known.
  static func countReady(_ response: JSONValue) -> Int {
    (response["nodes"]?.elements ?? []).count { node in
      node["role"]?.string == "node" && node["state"]?.string == "alive" && node["capacity"]?.int != nil
    }
  }
}
