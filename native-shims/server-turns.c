/* The threads and processes of a server: their slots, their turns, and process ids that repeat. */
#include "server-clock.h"

#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/personality.h>
#include <sys/shm.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

/* Above Linux's largest process id, so that a stale virtual id names no real process. */
#define PID_BASE 5000000

static struct shared *mapped;
/* A copy, since servers overwrite their environment with their title. */
static char folder[PATH_MAX - 16];
static PER_THREAD struct slot *own;

void die(const char *problem) {
  dprintf(STDERR_FILENO, "putnext: %s\n", problem);
  _exit(127);
}

static int open_in_folder(const char *name) {
  char path[PATH_MAX];
  stpcpy(stpcpy(path, folder), name);
  return syscall(SYS_openat, AT_FDCWD, path, O_RDWR | O_CLOEXEC);
}

/* Maps on first use and allocates nothing: jemalloc reads the clock before any constructor runs. */
struct shared *shared(void) {
  if (mapped) return mapped;
  const char *given = getenv("PUTNEXT_CLOCK");
  if (!given || strlen(given) >= sizeof folder) die("PUTNEXT_CLOCK names no folder");
  strcpy(folder, given);
  int fd = open_in_folder("/clock");
  void *memory = mmap(NULL, sizeof *mapped, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (memory == MAP_FAILED) die("cannot map the simulation's clock");
  close(fd);
  return mapped = memory;
}

static struct slot *find_slot(pid_t tid) {
  for (int i = 0; i < shared()->used; i++)
    if (mapped->slots[i].tid == tid) return &mapped->slots[i];
  return NULL;
}

static struct slot *claim_slot(pid_t tid) {
  for (int i = 0; i < SLOT_COUNT; i++) {
    struct slot *slot = &shared()->slots[i];
    if (!atomic_compare_exchange_strong(&slot->tid, &(int32_t){0}, tid)) continue;
    slot->serial = ++mapped->serials;
    slot->alarm = NEVER;
    for (int32_t used = mapped->used; used <= i;) atomic_compare_exchange_strong(&mapped->used, &used, i + 1);
    return slot;
  }
  die("a simulated server can have at most 1024 threads and processes");
}

/* A process keeps its slot across execve(2). */
static struct slot *slot_of(pid_t tid) { return find_slot(tid) ?: claim_slot(tid); }
struct slot *own_slot(void) { return own ?: (own = slot_of(syscall(SYS_gettid))); }
struct slot *process_slot(void) { return slot_of(syscall(SYS_getpid)); }

/* The FIFO that gives this thread its turn. Each wait opens it anew, since servers close unknown descriptors. */
static int open_turn(void) {
  char name[16];
  snprintf(name, sizeof name, "/turn-%d", (int)(own_slot() - shared()->slots));
  int fd = open_in_folder(name);
  if (fd >= 0) return fd;
  char path[PATH_MAX];
  stpcpy(stpcpy(path, folder), name);
  mkfifo(path, 0600);
  return open_in_folder(name);
}

static int real_ppoll(struct pollfd *fds, nfds_t count, struct timespec *timeout, const sigset_t *mask) {
  return syscall(SYS_ppoll, fds, count, timeout, mask, _NSIG / 8);
}

static sigset_t block_signals(void) {
  sigset_t all, before;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, &before);
  return before;
}

/* Sleeps until this thread's next turn. A signalfd reports the signals that `mask` admits, and leaves them pending. */
static void park(enum state state, const struct pollfd *fds, nfds_t count, double deadline, const sigset_t *mask) {
  steps_left = 0;
  sigset_t admitted;
  sigemptyset(&admitted);
  for (int signal = 1; signal < _NSIG; signal++)
    if (!sigismember(mask, signal)) sigaddset(&admitted, signal);
  int turn = open_turn(), signals = signalfd(-1, &admitted, SFD_CLOEXEC);
  if (turn < 0 || signals < 0) die("cannot wait for the simulation's clock: no descriptor, or its folder is gone");
  struct pollfd all[count + 2];
  all[0] = (struct pollfd){.fd = turn, .events = POLLIN};
  all[1] = (struct pollfd){.fd = signals, .events = POLLIN};
  for (nfds_t i = 0; i < count; i++) all[i + 2] = fds[i];
  own->deadline = deadline;
  own->state = state;
  while (real_ppoll(all, count + 2, NULL, NULL) < 0 && errno == EINTR) continue;
  own->state = READY;
  while (read(turn, &(char){0}, 1) < 0 && errno == EINTR) continue;
  own->state = RUNNING;
  close(signals);
  close(turn);
  steps_left = shared()->slice;
}

int wait_until(struct pollfd *fds, nfds_t count, double deadline, const sigset_t *mask) {
  sigset_t before = block_signals();
  if (!mask) mask = &before;
  int result, error = errno;
  /* Signal handlers run only in this poll, so within the thread's turn. */
  while ((result = real_ppoll(fds, count, &(struct timespec){0}, mask)) == 0 && shared()->monotonic < deadline) {
    park(PARKED, fds, count, deadline, mask);
    if (own->is_notified) break;
  }
  if (result < 0) error = errno;
  sigprocmask(SIG_SETMASK, &before, NULL);
  errno = error;
  return result;
}

void stand_aside(enum state state, double deadline) {
  int error = errno;
  sigset_t all, before = block_signals();
  sigfillset(&all);
  park(state, NULL, 0, deadline, &all);
  sigprocmask(SIG_SETMASK, &before, NULL);
  errno = error;
}

static void await_first_turn(void) { stand_aside(NEW, 0); }

/*
 * Executes the program again without address randomisation, which its children inherit. An allocator's statistics
 * depend on addresses, and Redis sends them. A container may forbid this, and then the program just goes on.
 */
static void fix_addresses(char **arguments, char **environment) {
  int persona = personality(0xffffffff);
  bool has_interpreter = getauxval(AT_BASE) != 0;
  if (persona < 0 || persona & ADDR_NO_RANDOMIZE || !has_interpreter || own_slot()->was_executed_again) return;
  own->was_executed_again = true;
  char path[PATH_MAX] = {0};
  if (readlink("/proc/self/exe", path, sizeof path - 1) > 0 && personality(persona | ADDR_NO_RANDOMIZE) >= 0)
    execve(path, arguments, environment);
}

/* glibc passes the arguments of main to constructors. */
__attribute__((constructor)) static void begin_program(int count, char **arguments, char **environment) {
  (void)count;
  fix_addresses(arguments, environment);
  await_first_turn();
}

EXPORT pid_t fork(void) {
  struct slot *slot = claim_slot(-1);
  slot->is_forked = true;
  pid_t pid = REAL(fork)();
  if (pid < 0) return pid;
  slot->tid = pid ?: syscall(SYS_getpid);
  if (pid > 0) return PID_BASE + slot->serial;
  own = slot;
  await_first_turn();
  return 0;
}

struct start {
  void *(*run)(void *);
  void *argument;
  struct slot *slot;
};

static void *begin_thread(void *given) {
  struct start start = *(struct start *)given;
  own = start.slot;
  own->tid = syscall(SYS_gettid);
  await_first_turn();
  free(given);
  return start.run(start.argument);
}

EXPORT int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *), void *argument) {
  struct start *start = malloc(sizeof *start);
  if (!start) return EAGAIN;
  struct slot *slot = claim_slot(-1);
  *start = (struct start){run, argument, slot};
  int error = REAL(pthread_create)(thread, attributes, begin_thread, start);
  if (error) free(start);
  /*
   * The new thread opens descriptors to park. In a race with this thread, their numbers would differ between runs.
   * This wait must not sleep, or Node would find the server at rest.
   */
  while (!error && slot->state == RUNNING) syscall(SYS_sched_yield);
  return error;
}

/* Translates the id of a process, or with a minus that of its group. */
static pid_t real_pid(pid_t pid) {
  for (int i = 0; i < shared()->used; i++) {
    const struct slot *slot = &mapped->slots[i];
    if (slot->tid > 0 && PID_BASE + slot->serial == abs(pid)) return pid < 0 ? -slot->tid : slot->tid;
  }
  return pid;
}

EXPORT pid_t getpid(void) { return PID_BASE + process_slot()->serial; }

EXPORT pid_t getppid(void) {
  const struct slot *parent = find_slot(syscall(SYS_getppid));
  return parent ? PID_BASE + parent->serial : PID_BASE;
}

EXPORT int kill(pid_t pid, int signal) { return syscall(SYS_kill, real_pid(pid), signal); }

EXPORT pid_t wait4(pid_t pid, int *status, int options, struct rusage *usage) {
  pid_t ended = REAL(wait4)(real_pid(pid), status, options, usage);
  const struct slot *slot = ended > 0 ? find_slot(ended) : NULL;
  return slot && slot->is_forked ? PID_BASE + slot->serial : ended;
}

EXPORT pid_t wait3(int *status, int options, struct rusage *usage) { return wait4(-1, status, options, usage); }
EXPORT pid_t waitpid(pid_t pid, int *status, int options) { return wait4(pid, status, options, NULL); }
EXPORT pid_t wait(int *status) { return wait4(-1, status, 0, NULL); }

/* A System V segment would outlive a killed server. Once removed, it ends with its last process. */
EXPORT void *shmat(int id, const void *address, int flags) {
  void *memory = REAL(shmat)(id, address, flags);
  struct shmid_ds segment;
  if (memory != (void *)-1 && shmctl(id, IPC_STAT, &segment) == 0 && segment.shm_cpid == syscall(SYS_getpid))
    shmctl(id, IPC_RMID, NULL);
  return memory;
}

/* The server's own removal then finds nothing, which is no failure. */
EXPORT int shmctl(int id, int command, struct shmid_ds *segment) {
  int result = REAL(shmctl)(id, command, segment);
  return result < 0 && command == IPC_RMID && errno == EINVAL ? 0 : result;
}
