import CLinux
import Glibc

/// Process-wide startup settings: resource limits, standard streams, signal dispositions and malloc tuning.
package enum ProcessSetup {
  /// The maximum number of open file descriptors (the soft `RLIMIT_NOFILE`).
  package static var openFileLimit: Int { Int(clamping: openFilesRlimit.rlim_cur) }

  /// Raises the soft `RLIMIT_NOFILE` to the hard limit. Each connection needs a file descriptor, so the usual soft
  /// limit of 1,024 would be the first resource to run out.
  package static func raiseOpenFileLimit() {
    var limit = openFilesRlimit
    guard limit.rlim_cur < limit.rlim_max else { return }
    limit.rlim_cur = limit.rlim_max
    setrlimit(openFilesResource, &limit)
  }

  /// The standard file descriptors (0 to 2) that were closed when the process started.
  ///
  /// The first access opens `/dev/null` on each of them. Otherwise the first socket would reuse such a number and
  /// receive output meant for the terminal.
  package static let closedStandardStreams: [Int32] = {
    (STDIN_FILENO...STDERR_FILENO).filter { number in
      guard fcntl(number, F_GETFD) < 0, errno == EBADF else { return false }
      // `open` returns the lowest unused file descriptor, which is this one.
      _ = open("/dev/null", number == STDIN_FILENO ? O_RDONLY : O_WRONLY)
      return true
    }
  }()

  /// Ignores SIGPIPE, so that writing to a closed connection fails with `EPIPE` instead of terminating the process.
  package static func ignoreBrokenPipes() { signal(SIGPIPE, SIG_IGN) }

  /// Resets the signal state inherited from the parent process: a blocked SIGTERM would never terminate a command, and
  /// with SIGCHLD ignored the kernel discards the exit status of children. An ignored SIGINT or SIGHUP stays ignored,
  /// as `&` and `nohup` require.
  package static func resetInheritedSignals() {
    signal(SIGCHLD, SIG_DFL)
    var none = sigset_t()
    sigemptyset(&none)
    pthread_sigmask(SIG_SETMASK, &none, nil)
  }

  /// Tunes malloc to retain freed memory. By default glibc returns memory to the kernel as soon as 128 KiB are free, so
  /// the buffer of every downloaded page would be faulted in and zeroed again. By default glibc also makes one system
  /// call for each memory page by which a thread's arena grows, which `M_TOP_PAD` avoids.
  package static func retainFreedPages() {
    mallopt(M_MMAP_THRESHOLD, 1 << 20)
    mallopt(M_TRIM_THRESHOLD, 4 << 20)
    mallopt(M_TOP_PAD, 1 << 20)
  }

  /// Returns the free pages of all malloc arenas to the kernel. Each thread has its own arena, so memory that one
  /// thread has freed would otherwise stay resident without being usable by the others.
  package static func releaseFreedPages() { malloc_trim(0) }

  /// Makes malloc grow its arenas in 4 MiB steps. By default they grow a page at a time, which takes much of a
  /// short-lived process's run time.
  package static func growHeapsInLargeSteps() { mallopt(M_TOP_PAD, 4 << 20) }

  private static let openFilesResource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)

  private static var openFilesRlimit: rlimit {
    var limit = rlimit(rlim_cur: 1024, rlim_max: 1024)
    getrlimit(openFilesResource, &limit)
    return limit
  }
}
