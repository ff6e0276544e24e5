// What Swift's Glibc module leaves out: epoll, eventfd, signalfd, pidfds, prctl, and calls whose C types Swift cannot
// spell.
// No feature macro here: the headers that this module shares with Glibc must come out the same in both.
#pragma once
#include <fcntl.h>
#include <linux/sockios.h>
#include <malloc.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <spawn.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/xattr.h>
#include <unistd.h>

// prctl is variadic, which Swift cannot call. Names the calling thread, 15 bytes at most.
static inline int shim_name_thread(const char *name) { return prctl(PR_SET_NAME, (unsigned long)name, 0, 0, 0); }

// memmem is hidden behind a feature macro.
extern void *memmem(const void *bytes, size_t count, const void *needle, size_t needle_count);
static inline const void *shim_find(const void *bytes, size_t count, const void *needle, size_t needle_count) {
  return memmem(bytes, count, needle, needle_count);
}

// accept4 is hidden behind a feature macro.
extern int accept4(int descriptor, struct sockaddr *address, socklen_t *length, int flags);
static inline int shim_accept(int descriptor, struct sockaddr *address, socklen_t *length) {
  return accept4(descriptor, address, length, SOCK_NONBLOCK | SOCK_CLOEXEC);
}

// The process at the other end of a local socket; 0 where the kernel does not say. (struct ucred is hidden, too.)
static inline int shim_peer_process(int descriptor) {
  struct { int pid; unsigned user, group; } credentials = {0, 0, 0};
  socklen_t length = sizeof credentials;
  return getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &credentials, &length) == 0 ? credentials.pid : 0;
}

// ioctl is variadic. The bytes of a TCP socket that its peer has not acknowledged; 0 if that is unknown.
static inline int shim_unacknowledged_bytes(int descriptor) {
  int count = 0;
  return ioctl(descriptor, SIOCOUTQ, &count) == 0 ? count : 0;
}

// pipe2 is hidden too: both ends closed on exec from the beginning, whatever another thread starts meanwhile.
extern int pipe2(int ends[2], int flags);
static inline int shim_pipe(int ends[2]) { return pipe2(ends, O_CLOEXEC); }

// Hidden as well (glibc 2.34): the new process has no descriptor from `first` on.
extern int posix_spawn_file_actions_addclosefrom_np(posix_spawn_file_actions_t *actions, int first);
static inline int shim_spawn_closes_from(posix_spawn_file_actions_t *actions, int first) {
  return posix_spawn_file_actions_addclosefrom_np(actions, first);
}

// prlimit is hidden, too: how many files another process may have open from here on.
struct shim_limit { unsigned long now, most; };
static inline int shim_limit_files(pid_t process, unsigned long count) {
  struct shim_limit limit = {count, count};
  return (int)syscall(SYS_prlimit64, process, 7 /* RLIMIT_NOFILE */, &limit, 0);
}

// Gives another process, and all that it starts, a soft limit of file locks: Linux has not heeded it since 2.4.
static inline int shim_limit_locks(pid_t process, unsigned long number) {
  struct shim_limit limit;
  if (syscall(SYS_prlimit64, process, 10 /* RLIMIT_LOCKS */, 0, &limit) != 0) return -1;
  limit.now = number;
  return (int)syscall(SYS_prlimit64, process, 10, &limit, 0);
}

// pwritev2 is hidden, too.
static inline long shim_write_uncached(int descriptor, const void *bytes, long count, long offset) {
  struct iovec part = {(void *)bytes, (size_t)count};
  return syscall(SYS_pwritev2, descriptor, &part, 1L, offset, 0L, 0x80 /* RWF_DONTCACHE */);
}

// Hidden, too: waits until all that was written to the file system of `descriptor` is on its disk.
extern int syncfs(int descriptor);

// Hidden, too. Fails with EEXIST instead of replacing a file, and with EINVAL on a file system that cannot, like NFS.
static inline int shim_rename_exclusive(int from, const char *old_name, int to, const char *new_name) {
  return (int)syscall(SYS_renameat2, from, old_name, to, new_name, 1 /* RENAME_NOREPLACE */);
}

// Hidden, too. Starts writing a range of a file to its disk, and does not wait for that.
extern int sync_file_range(int descriptor, __off64_t offset, __off64_t count, unsigned int flags);
static inline void shim_start_writeback(int descriptor, long offset, long count) {
  sync_file_range(descriptor, offset, count, 2 /* SYNC_FILE_RANGE_WRITE */);
}

// Hidden, too. An anonymous file in memory; closed on exec.
static inline int shim_memory_file(const char *name) {
  return (int)syscall(SYS_memfd_create, name, 1 /* MFD_CLOEXEC */);
}

// dup3 is hidden, too. Makes `descriptor` refer to the file of `source`, atomically; closed on exec.
static inline int shim_replace_descriptor(int descriptor, int source) {
  return (int)syscall(SYS_dup3, source, descriptor, O_CLOEXEC);
}

// Only newer C libraries have a name for it. Readable once the process has ended; closed on exec.
static inline int shim_pidfd_open(pid_t pid) { return (int)syscall(SYS_pidfd_open, pid, 0); }

// The processes of `group` get `signal` when nobody has the writing end of the pipe open any more, whose reading end
// `descriptor` is, or when somebody writes there. F_SETSIG is hidden.
static inline int shim_signal_group_at_close(int descriptor, pid_t group, int signal) {
  if (fcntl(descriptor, __F_SETSIG, signal) != 0 || fcntl(descriptor, F_SETOWN, -group) != 0) return -1;
  return fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL) | O_ASYNC);
}
