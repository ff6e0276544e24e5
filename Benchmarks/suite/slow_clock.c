// Preloaded under callgrind, which runs a program about 60 times slower. With the monotonic clock slowed down as much,
// a request meets as few timers, shards and commits as at full speed, and the machine's load hardly changes its count.
#define _GNU_SOURCE
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { slowdown = 64, second = 1000000000 };

int clock_gettime(clockid_t clock, struct timespec *time) {
  int status = (int)syscall(SYS_clock_gettime, clock, time);
  if (status == 0 && clock == CLOCK_MONOTONIC) {
    long long nanoseconds = ((long long)time->tv_sec * second + time->tv_nsec) / slowdown;
    *time = (struct timespec){nanoseconds / second, nanoseconds % second};
  }
  return status;
}

int epoll_wait(int poller, struct epoll_event *events, int count, int milliseconds) {
  // Waking up early is harmless, and keeps the product from overflowing.
  return epoll_pwait(poller, events, count, milliseconds > second / slowdown ? second : milliseconds * slowdown, NULL);
}
