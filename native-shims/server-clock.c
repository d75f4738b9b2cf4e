/* A server's clocks, timers and waits, in virtual time. */
#include "server-clock.h"

#include <pthread.h>
#include <semaphore.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/select.h>
#include <sys/time.h>
#include <time.h>

/* A thread that polls this often at one instant sleeps for a millisecond, so that a busy wait ends. */
#define FREE_POLLS 100000

static double micros(const struct timespec *time) { return time->tv_sec * 1e6 + (time->tv_nsec + 999) / 1000; }
static double timeval_micros(const struct timeval *time) { return time->tv_sec * 1e6 + time->tv_usec; }
static struct timeval timeval_of(int64_t us) { return (struct timeval){us / 1000000, us % 1000000}; }
static struct timespec timespec_of(int64_t us) { return (struct timespec){us / 1000000, us % 1000000 * 1000}; }

static double after(double us) { return shared()->monotonic + us; }
static double after_ms(int ms) { return ms < 0 ? NEVER : after(ms * 1e3); }
static double after_timespec(const struct timespec *time) { return time ? after(micros(time)) : NEVER; }
static double remaining(double deadline) { return deadline > after(0) ? deadline - after(0) : 0; }

static double now(clockid_t clock) {
  bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE || clock == CLOCK_TAI;
  return is_wall ? shared()->wall : shared()->monotonic;
}

static double at(clockid_t clock, const struct timespec *time) { return after(micros(time) - now(clock)); }

static void count_poll(void) {
  static PER_THREAD double instant;
  static PER_THREAD int polls;
  if (instant != after(0)) polls = 0;
  instant = after(0);
  if (++polls % FREE_POLLS == 0) wait_until(NULL, 0, after_ms(1), NULL);
}

EXPORT int clock_gettime(clockid_t clock, struct timespec *time) {
  /* Allocators read the coarse clock, and their number of reads depends on addresses. */
  if (clock != CLOCK_MONOTONIC_COARSE) count_poll();
  *time = timespec_of(now(clock));
  return 0;
}

EXPORT int timespec_get(struct timespec *time, int base) {
  if (base != TIME_UTC) return 0;
  clock_gettime(CLOCK_REALTIME, time);
  return base;
}

EXPORT int gettimeofday(struct timeval *restrict time, void *restrict zone) {
  count_poll();
  /* The header promises a pointer, but callers may ask for the zone alone. */
  struct timeval *volatile wanted = time;
  if (wanted) *wanted = timeval_of(shared()->wall);
  if (zone) memset(zone, 0, sizeof(struct timezone));
  return 0;
}

EXPORT time_t time(time_t *result) {
  count_poll();
  time_t seconds = timeval_of(shared()->wall).tv_sec;
  if (result) *result = seconds;
  return seconds;
}

EXPORT int getrusage(__rusage_who_t who, struct rusage *usage) {
  (void)who;
  memset(usage, 0, sizeof *usage);
  return 0;
}

static int poll_until(struct pollfd *fds, nfds_t count, double deadline, const sigset_t *mask) {
  count_poll();
  return wait_until(fds, count, deadline, mask);
}

EXPORT int ppoll(struct pollfd *fds, nfds_t count, const struct timespec *timeout, const sigset_t *mask) {
  return poll_until(fds, count, after_timespec(timeout), mask);
}

EXPORT int poll(struct pollfd *fds, nfds_t count, int ms) { return poll_until(fds, count, after_ms(ms), NULL); }

/* The names of poll and ppoll in programs that were built with _FORTIFY_SOURCE. */
EXPORT int __poll_chk(struct pollfd *fds, nfds_t count, int ms, size_t size) {
  (void)size;
  return poll(fds, count, ms);
}

EXPORT int __ppoll_chk(struct pollfd *fds, nfds_t count, const struct timespec *timeout, const sigset_t *mask,
                       size_t size) {
  (void)size;
  return ppoll(fds, count, timeout, mask);
}

static int epoll_until(int fd, struct epoll_event *events, int most, double deadline, const sigset_t *mask) {
  for (;;) {
    int result = poll_until(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, deadline, mask);
    if (result <= 0) return result;
    if ((result = REAL(epoll_wait)(fd, events, most, 0)) != 0) return result;
  }
}

EXPORT int epoll_wait(int fd, struct epoll_event *events, int most, int ms) {
  return epoll_until(fd, events, most, after_ms(ms), NULL);
}

EXPORT int epoll_pwait(int fd, struct epoll_event *events, int most, int ms, const sigset_t *mask) {
  return epoll_until(fd, events, most, after_ms(ms), mask);
}

EXPORT int epoll_pwait2(int fd, struct epoll_event *events, int most, const struct timespec *timeout,
                        const sigset_t *mask) {
  return epoll_until(fd, events, most, after_timespec(timeout), mask);
}

EXPORT int pselect(int end, fd_set *reads, fd_set *writes, fd_set *errors, const struct timespec *timeout,
                   const sigset_t *mask) {
  struct pollfd fds[end > 0 ? end : 1];
  nfds_t count = 0;
  for (int fd = 0; fd < end; fd++) {
    short events = 0;
    if (reads && FD_ISSET(fd, reads)) events |= POLLIN;
    if (writes && FD_ISSET(fd, writes)) events |= POLLOUT;
    if (errors && FD_ISSET(fd, errors)) events |= POLLPRI;
    if (events) fds[count++] = (struct pollfd){.fd = fd, .events = events};
  }
  if (poll_until(fds, count, after_timespec(timeout), mask) < 0) return -1;
  return REAL(pselect)(end, reads, writes, errors, &(struct timespec){0}, NULL);
}

EXPORT int select(int end, fd_set *reads, fd_set *writes, fd_set *errors, struct timeval *timeout) {
  if (!timeout) return pselect(end, reads, writes, errors, NULL, NULL);
  double deadline = after(timeval_micros(timeout));
  struct timespec span = timespec_of(timeval_micros(timeout));
  int result = pselect(end, reads, writes, errors, &span, NULL);
  *timeout = timeval_of(remaining(deadline));
  return result;
}

EXPORT int nanosleep(const struct timespec *time, struct timespec *left) {
  double deadline = after_timespec(time);
  int result = poll_until(NULL, 0, deadline, NULL);
  if (result < 0 && left) *left = timespec_of(remaining(deadline));
  return result;
}

EXPORT int clock_nanosleep(clockid_t clock, int flags, const struct timespec *time, struct timespec *left) {
  int result = flags & TIMER_ABSTIME ? poll_until(NULL, 0, at(clock, time), NULL) : nanosleep(time, left);
  return result < 0 ? errno : 0;
}

EXPORT int usleep(useconds_t us) { return poll_until(NULL, 0, after(us), NULL); }

EXPORT unsigned sleep(unsigned seconds) {
  struct timespec left = {0};
  nanosleep(&(struct timespec){.tv_sec = seconds}, &left);
  return left.tv_sec;
}

EXPORT int sched_yield(void) {
  count_poll();
  return 0;
}

/* Wakes every waiter, as POSIX allows. */
static int notify(void *object) {
  for (int i = 0; i < shared()->used; i++)
    if (shared()->slots[i].awaited == object) shared()->slots[i].is_notified = true;
  return 0;
}

static void expect_notice(void *object) {
  own_slot()->awaited = object;
  own_slot()->is_notified = false;
}

static int cond_until(pthread_cond_t *condition, pthread_mutex_t *mutex, double deadline) {
  expect_notice(condition);
  pthread_mutex_unlock(mutex);
  poll_until(NULL, 0, deadline, NULL);
  expect_notice(NULL);
  pthread_mutex_lock(mutex);
  return remaining(deadline) > 0 ? 0 : ETIMEDOUT;
}

EXPORT int pthread_cond_signal(pthread_cond_t *condition) { return notify(condition); }
EXPORT int pthread_cond_broadcast(pthread_cond_t *condition) { return notify(condition); }

EXPORT int pthread_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex) {
  return cond_until(condition, mutex, NEVER);
}

EXPORT int pthread_cond_clockwait(pthread_cond_t *condition, pthread_mutex_t *mutex, clockid_t clock,
                                  const struct timespec *time) {
  return cond_until(condition, mutex, at(clock, time));
}

/* The variable's clock is private to the C library. The two clocks are decades apart, so the nearer one is meant. */
EXPORT int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *time) {
  bool is_wall = micros(time) > (shared()->wall + shared()->monotonic) / 2;
  return cond_until(condition, mutex, at(is_wall ? CLOCK_REALTIME : CLOCK_MONOTONIC, time));
}

static int sem_until(sem_t *semaphore, double deadline) {
  for (;;) {
    expect_notice(semaphore);
    bool is_taken = REAL(sem_trywait)(semaphore) == 0;
    int result = is_taken ? 0 : poll_until(NULL, 0, deadline, NULL);
    expect_notice(NULL);
    if (is_taken || result < 0) return result;
    if (remaining(deadline) > 0) continue;
    errno = ETIMEDOUT;
    return -1;
  }
}

EXPORT int sem_post(sem_t *semaphore) { return REAL(sem_post)(semaphore) ?: notify(semaphore); }
EXPORT int sem_wait(sem_t *semaphore) { return sem_until(semaphore, NEVER); }

EXPORT int sem_clockwait(sem_t *semaphore, clockid_t clock, const struct timespec *time) {
  return sem_until(semaphore, at(clock, time));
}

EXPORT int sem_timedwait(sem_t *semaphore, const struct timespec *time) {
  return sem_until(semaphore, at(CLOCK_REALTIME, time));
}

EXPORT int setitimer(__itimer_which_t which, const struct itimerval *timer, struct itimerval *old) {
  /* The other timers count CPU time, and a server uses none. */
  struct slot *slot = which == ITIMER_REAL ? process_slot() : &(struct slot){.alarm = NEVER};
  struct itimerval next = timer ? *timer : (struct itimerval){0};
  if (old) {
    old->it_value = timeval_of(slot->alarm == NEVER ? 0 : remaining(slot->alarm));
    old->it_interval = timeval_of(slot->alarm_period);
  }
  slot->alarm = timerisset(&next.it_value) ? after(timeval_micros(&next.it_value)) : NEVER;
  slot->alarm_period = timeval_micros(&next.it_interval);
  return 0;
}

EXPORT unsigned alarm(unsigned seconds) {
  struct itimerval old;
  setitimer(ITIMER_REAL, &(struct itimerval){.it_value.tv_sec = seconds}, &old);
  return old.it_value.tv_sec + (old.it_value.tv_usec > 0);
}

/* These timers would run in real time, so they end the server. */
#define REFUSED(name) \
  EXPORT void refused_##name(void) __asm__(#name); \
  void refused_##name(void) { die("the server calls " #name ", which does not follow virtual time"); }

REFUSED(timerfd_settime)
REFUSED(timer_settime)
