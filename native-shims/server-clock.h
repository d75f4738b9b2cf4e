/*
 * The library that is preloaded into the real servers of simulated tests. It shares one mapped file with
 * src/lab/simulate/server/server-clock.ts, which has the same layout.
 *
 * A thread that waits is parked: it sleeps with all signals blocked. An event only makes it ready. Node gives the
 * turn to one ready or due thread at a time, and only while all others sleep.
 */
#ifndef PUTNEXT_SERVER_CLOCK_H
#define PUTNEXT_SERVER_CLOCK_H

#include "preload.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <unistd.h>

#define SLOT_COUNT 1024
#define NEVER __builtin_inf()

/* A NEW thread waits for its first turn. A BUSY one is in the middle of its work, and continues at its deadline. */
enum state { RUNNING, PARKED, READY, NEW, BUSY };

/* A thread. Times are microseconds on the monotonic clock. */
struct slot {
  /* Real id of the thread: 0 in a free slot, -1 until the thread exists. Node frees the slot. */
  _Atomic int32_t tid;
  /* Position in the order of creation, which is also the order of turns. */
  int32_t serial;
  _Atomic int32_t state;
  /* Set if the parent knows this process by its virtual id. */
  int32_t is_forked;
  double deadline;
  /* The next SIGALRM, which Node sends, and its period. Only in the first thread of a process. */
  double alarm;
  double alarm_period;
  /* The condition variable or semaphore that the thread waits for, and a flag that ends this wait. */
  void *_Atomic awaited;
  _Atomic int32_t is_notified;
  int32_t was_executed_again;
  /* Count of the random numbers that the thread has used. */
  uint64_t draws;
};

struct shared {
  volatile double wall;
  volatile double monotonic;
  uint64_t seed;
  _Atomic int32_t serials;
  /* Number of slots that were ever in use. */
  _Atomic int32_t used;
  /* Steps after which the thread that gets the turn is interrupted; 0 for never. */
  volatile int32_t slice;
  /* Longest time that a commit takes. */
  volatile int32_t longest_commit;
  /* Time until which the server's start lasts. */
  volatile double started;
  struct slot slots[SLOT_COUNT];
};

_Static_assert(sizeof(struct shared) == 48 + 64 * SLOT_COUNT, "the layout that Node reads");

struct shared *shared(void);
struct slot *own_slot(void);
struct slot *process_slot(void);
_Noreturn void die(const char *problem);
uint64_t draw(void);

extern PER_THREAD int32_t steps_left;

/* Gives up the turn, at least until a virtual deadline. Signals stay pending. */
void stand_aside(enum state state, double deadline);

/* Like ppoll(2), until a virtual deadline. Returns at once if a descriptor is ready, else in a later turn. */
int wait_until(struct pollfd *fds, nfds_t count, double deadline, const sigset_t *mask);

#endif
