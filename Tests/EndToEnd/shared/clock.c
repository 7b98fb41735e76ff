// A library for LD_PRELOAD that moves the wall clock forward by the seconds in the file $CLOCK_OFFSET. All processes
// map that file, so they step at the same moment. The monotonic clock stays real.
//
// libfaketime 0.9.10 also shifts timerfd's monotonic deadlines, which makes Swift's timers spin.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t *offset;
static int (*real_clock_gettime)(clockid_t, struct timespec *);

__attribute__((constructor)) static void start(void) {
  if (offset) return;
  real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
  int file = open(getenv("CLOCK_OFFSET"), O_RDONLY);
  offset = mmap(NULL, sizeof *offset, PROT_READ, MAP_SHARED, file, 0);
  if (offset == MAP_FAILED) {
    perror("CLOCK_OFFSET");
    abort();
  }
  close(file);
}

int clock_gettime(clockid_t clock, struct timespec *now) {
  // Another library's constructor may run first.
  start();
  int result = real_clock_gettime(clock, now);
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) now->tv_sec += *offset;
  return result;
}

int gettimeofday(struct timeval *result, void *zone) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  TIMESPEC_TO_TIMEVAL(result, &now);
  return 0;
}

time_t time(time_t *result) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (result) *result = now.tv_sec;
  return now.tv_sec;
}

// The kernel compares deadlines with the real clock.
static struct timespec real(const struct timespec *deadline) {
  return (struct timespec){deadline->tv_sec - *offset, deadline->tv_nsec};
}

int sem_timedwait(sem_t *semaphore, const struct timespec *deadline) {
  struct timespec end = real(deadline);
  return sem_clockwait(semaphore, CLOCK_REALTIME, &end);
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *deadline) {
  // A condition does not tell its clock, but no machine has been up for thirty years.
  if (deadline->tv_sec < 1000000000) return pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, deadline);
  struct timespec end = real(deadline);
  return pthread_cond_clockwait(condition, mutex, CLOCK_REALTIME, &end);
}
