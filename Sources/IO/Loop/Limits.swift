/// The limits, buffer sizes and timeouts of the event loop, its sockets, its pipes and its resolver.
package enum LoopLimits {
  /// The size in bytes of the largest document that is parsed or serialized on the event loop. Larger ones are
  /// offloaded to a thread.
  static let maxInlineParseBytes = 64 << 10
  /// The maximum number of `SwiftTaskPool` jobs started per iteration of the event loop, so that a burst does not
  /// starve other work. `Resolver` also takes at most this many entries from each of its queues at a time.
  package static let maxJobStartsPerIteration = 256
  /// The maximum number of idle Swift tasks that a `SwiftTaskPool` keeps. Each uses 1.4 KB of memory.
  static let maxIdlePooledTasks = 256
  /// The maximum number of events returned by one `epoll_wait`.
  static let maxEventsPerIteration = 512
  /// The number of epoll events that an event loop dispatches before it pauses to run queued jobs and flush pending
  /// writes.
  static let eventsPerBatch = 32
  /// The interval at which a long iteration polls its high-priority file descriptors (`UrgentWatches`).
  static let urgentPollInterval: Duration = .milliseconds(5)
  /// The maximum number of events dispatched per poll of the high-priority file descriptors.
  static let maxUrgentEventsPerPoll = 8
  /// The maximum number of queued jobs (Swift concurrency jobs and `EventLoop.execute` closures) run per iteration, so
  /// that a flood of jobs cannot starve I/O.
  static let maxJobsPerIteration = 4096
  /// The maximum number of extra iterations that a stopping event loop runs to drain its queued jobs.
  static let maxShutdownIterations = 1000
  /// The size of the receive buffer, which limits the size of one read. All sockets of an event loop share one buffer.
  static let receiveBufferBytes = 65_536
  /// The maximum number of reads from a connection per readiness event, for fairness between connections.
  static let maxReadsPerEvent = 1
  /// The maximum number of connections accepted per readiness event.
  static let maxAcceptsPerEvent = 64
  /// The maximum number of datagrams read per readiness event.
  static let maxDatagramsPerEvent = 64
  /// The `SO_RCVBUF` requested for UDP sockets. The kernel caps it at `net.core.rmem_max`.
  static let datagramBufferBytes: Int32 = 4 << 20
  /// The maximum number of bytes that a TLS connection encrypts at a time, so that a large response is not held in
  /// memory as both plaintext and ciphertext.
  static let tlsChunkBytes = 65_536
  /// The largest ciphertext buffer capacity that an idle TLS connection retains.
  static let maxRetainedCiphertextBytes = 2048
  /// The minimum size in bytes of a buffer that a plaintext connection tries to send directly, instead of copying it to
  /// its send queue. From this size on, the copy would cost more than the extra system call.
  static let directWriteThreshold = 32_768
  /// The size in bytes of a connection's send queue above which the connection is congested.
  package static let highWatermark = 262_144
  /// The send queue size in bytes at or below which a congested connection calls its delegate's `connectionDrained`.
  package static let lowWatermark = 65_536
  /// The size in bytes of a pipe's write queue above which the pipe is congested. It equals the kernel's default pipe
  /// capacity, so the queue can refill the whole pipe at once and a fast reader does not wait for data.
  package static let pipeHighWatermark = 65_536
  /// The write queue size in bytes at or below which a congested pipe reports that it has drained.
  static let pipeLowWatermark = 16_384
  /// The maximum number of reads from a pipe per readiness event. It is low because even one read can return many short
  /// lines, which take time to process.
  static let maxPipeReadsPerEvent = 1
  /// The maximum number of reads that drain a pipe after the child process that writes to it has exited. The number is
  /// enough to empty a full pipe. A limit is needed because another process may keep writing to the pipe.
  static let maxPipeDrainReads = 64
  /// The interval at which this process, when it runs as PID 1, checks for orphaned zombies to reap.
  static let orphanReapInterval: Duration = .seconds(2)
  /// The interval at which a child process is polled for exit if its exit cannot be watched with epoll.
  static let exitPollInterval: Duration = .milliseconds(20)
  /// The maximum number of threads that call `getaddrinfo`. A call can block for 30 seconds if a name server does not
  /// respond.
  package static let maxResolverThreads = 32
  /// The maximum number of lookups that wait for a `getaddrinfo` thread.
  static let resolverQueueCapacity = 200_000
  /// The maximum time that a lookup waits in the queue for a `getaddrinfo` thread. It is also the connect timeout for
  /// DNS over TCP.
  static let resolverQueueTimeout: Duration = .seconds(60)
  /// The timeout of a `getaddrinfo` call, from when a thread starts it.
  package static let systemLookupTimeout: Duration = .seconds(10)
  /// How long a result of `getaddrinfo`, which reports no TTL, is cached.
  static let systemLookupTTL: Duration = .seconds(30)
  /// How long new lookups wait while the resolver's configuration files, such as `/etc/resolv.conf` and `/etc/hosts`,
  /// are reloaded. After this time, the lookups proceed with the previous configuration.
  static let resolverReloadTimeout: Duration = .seconds(2)
  /// The minimum delay before the resolver configuration is read again after reading it has failed.
  static let resolverReloadRetryDelay: Duration = .milliseconds(100)
  /// The maximum number of DNS responses read per readiness event. It is large enough for all the queries that the
  /// resolver may have in flight (`QueryWindow`). With a lower limit, responses could overflow the socket's receive
  /// buffer while the event loop is busy.
  static let maxDNSResponsesPerEvent = 512
  /// The Happy Eyeballs Connection Attempt Delay: the wait before also trying the next address (RFC 8305, section 8).
  static let connectionAttemptDelay: Duration = .milliseconds(250)
  /// The backlog passed to listen(2).
  package static let listenBacklog: Int32 = 4096
  /// How long a closing connection may make no progress sending its queued data before it is closed anyway.
  static let closeStallTimeout: Duration = .seconds(30)
  /// How long a lingering close waits for the peer to close its side after `shutdown(SHUT_WR)`.
  static let lingerTimeout: Duration = .seconds(2)
  /// How long a listener stops accepting when file descriptors are exhausted. Retrying at once would busy-loop.
  static let acceptBackoff: Duration = .milliseconds(100)
}
