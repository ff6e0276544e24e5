package import Loop

extension ProcessUsage {
  /// Writes the process metrics under the standard names of the Prometheus client libraries, so that existing
  /// dashboards work.
  package func write(into metrics: inout MetricsWriter) {
    metrics.gauge(
      "process_start_time_seconds", "Start time of the process, in seconds since 1970-01-01T00:00:00Z.", startedAt)
    metrics.counter("process_cpu_seconds_total", "CPU time of all threads, user and system, in seconds.") {
      $0.sample(cpuSeconds)
    }
    metrics.gauge("process_resident_memory_bytes", "Resident memory size in bytes.", residentBytes)
    metrics.gauge("process_open_fds", "Number of open file descriptors.", openDescriptors)
    metrics.gauge("process_max_fds", "Maximum number of open file descriptors.", descriptorLimit)
  }
}
