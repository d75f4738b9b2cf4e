/* Waits in every way that the servers' clock covers, and prints the microseconds that each wait took. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/select.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t condition = PTHREAD_COND_INITIALIZER;
static sem_t semaphore;

static long now(clockid_t clock) {
  struct timespec time;
  clock_gettime(clock, &time);
  return time.tv_sec * 1000000 + time.tv_nsec / 1000;
}

static struct timespec *in(clockid_t clock, long us) {
  static struct timespec time;
  us += now(clock);
  time = (struct timespec){us / 1000000, us % 1000000 * 1000};
  return &time;
}

#define TIMED(name, call) \
  do { \
    long start = now(CLOCK_MONOTONIC); \
    int result = call; \
    printf("%s %ld %d\n", name, now(CLOCK_MONOTONIC) - start, result); \
  } while (0)

static void ignore(int signal) { (void)signal; }

static void *notify(void *unused) {
  usleep(70);
  pthread_cond_signal(&condition);
  usleep(80);
  sem_post(&semaphore);
  return unused;
}

static int spin(void) {
  for (long end = now(CLOCK_MONOTONIC) + 2000; now(CLOCK_MONOTONIC) < end;) continue;
  return 0;
}

static void waits(void) {
  struct epoll_event event;
  TIMED("sleep", sleep(3600));
  TIMED("nanosleep", nanosleep(&(struct timespec){0, 1500}, NULL));
  TIMED("clock_nanosleep", clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, in(CLOCK_REALTIME, 30), NULL));
  TIMED("poll", poll(NULL, 0, 4));
  TIMED("select", select(0, NULL, NULL, NULL, &(struct timeval){0, 50}));
  TIMED("epoll_wait", epoll_wait(epoll_create1(0), &event, 1, 6));
  sem_init(&semaphore, 0, 0);
  pthread_mutex_lock(&mutex);
  TIMED("cond_timedwait", pthread_cond_timedwait(&condition, &mutex, in(CLOCK_REALTIME, 10)) != 0);
  TIMED("sem_timedwait", sem_timedwait(&semaphore, in(CLOCK_REALTIME, 20)));
  pthread_create(&(pthread_t){0}, NULL, notify, NULL);
  TIMED("cond_signal", pthread_cond_timedwait(&condition, &mutex, in(CLOCK_REALTIME, 1000)));
  TIMED("sem_post", sem_wait(&semaphore));
  signal(SIGALRM, ignore);
  setitimer(ITIMER_REAL, &(struct itimerval){{0, 200}, {0, 100}}, NULL);
  TIMED("setitimer", usleep(1000));
  TIMED("period", usleep(1000));
  alarm(9);
  TIMED("alarm", poll(NULL, 0, -1));
  TIMED("spin", spin());
}

/* The children are due together. The oldest has the most work, so it would lose a race. */
static void race(void) {
  for (int child = 0; child < 4; child++) {
    if (fork() != 0) continue;
    usleep(100);
    for (volatile int work = 0; work < (4 - child) * 1000000; work++) continue;
    unsigned bits[2];
    if (getrandom(bits, 4, 0) != 4 || read(open("/dev/urandom", O_RDONLY), bits + 1, 4) != 4) _exit(1);
    printf("%d of %d: %x %x\n", getpid(), getppid(), bits[0], bits[1]);
    _exit(0);
  }
  usleep(200);
  for (pid_t pid; (pid = wait(NULL)) > 0;) printf("%d ended\n", pid);
}

/* A kernel without preemption shows a state within a call only to another CPU. With a single CPU, this does nothing. */
static void leave_cpu(void) {
  cpu_set_t others;
  memset(&others, 0xff, sizeof others);
  CPU_CLR(sched_getcpu(), &others);
  sched_setaffinity(0, sizeof others, &others);
}

/* Linux shows the state S throughout each of these calls, though none of them sleeps. */
static void reap(void) {
  for (int child = 0; child < 20; child++)
    if (fork() == 0) _exit(sleep(1));
  usleep(1);
  leave_cpu();
  long start = now(CLOCK_MONOTONIC);
  for (int call = 0; call < 100000; call++) waitpid(-1, NULL, WNOHANG);
  printf("reaping took %ld\n", now(CLOCK_MONOTONIC) - start);
  sleep(100);
}

/* Waits for the other thread without sleeping, when both are due. */
static void poll_memory(void) {
  sem_init(&semaphore, 0, 0);
  pthread_create(&(pthread_t){0}, NULL, notify, NULL);
  usleep(150);
  while (sem_trywait(&semaphore) != 0) continue;
}

int main(int count, char **words) {
  setbuf(stdout, NULL);
  const char *task = words[count - 1];
  if (!strcmp(task, "waits")) waits();
  if (!strcmp(task, "address")) printf("%p\n", (void *)&mutex);
  if (!strcmp(task, "race")) race();
  if (!strcmp(task, "reap")) reap();
  if (!strcmp(task, "timerfd")) timerfd_settime(0, 0, &(struct itimerspec){0}, NULL);
  if (!strcmp(task, "sleep")) sleep(100);
  if (!strcmp(task, "poll")) poll_memory();
  while (!strcmp(task, "compute")) continue;
}
