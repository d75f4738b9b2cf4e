/*
 * The work of a server whose processes serve clients side by side: where it can be interrupted, and what takes time.
 * Without this, each statement would run to its end before the next began, and no race could happen.
 */
#include "server-clock.h"

#include <fcntl.h>
#include <string.h>
#include <sys/auxv.h>

/* The end of the heap, which glibc maintains. */
extern void *__curbrk;
/* The program's own memory lies between here and there. Shared memory can be mapped above it or below it. */
static void *program_start;

__attribute__((constructor)) static void find_program(void) { program_start = (void *)getauxval(AT_PHDR); }

/* Steps until this thread is interrupted. 0 if no other thread competes with it. */
PER_THREAD int32_t steps_left;

/* A pointer, or the compiler would turn the call below into one of memcpy. */
static void *(*volatile move)(void *, const void *, size_t) = memmove;

/*
 * A step is a copy into the heap. A server makes some for each row, and the same number in each run. Copies into
 * shared memory do not count: PostgreSQL makes those within sequence locks, whose readers spin.
 */
EXPORT void *memcpy(void *to, const void *from, size_t length) {
  if (steps_left > 0 && to >= program_start && to < __curbrk && --steps_left == 0) stand_aside(BUSY, 0);
  return move(to, from, length);
}

/* A kill loses no data, so waiting for the real disk would only cost real time. */
EXPORT int fsync(int fd) {
  if (fcntl(fd, F_GETFD) < 0) return -1;
  /* The first process is not delayed, since it tells clients that the server is starting. */
  if (own_slot()->is_forked && shared()->monotonic < shared()->started) stand_aside(BUSY, shared()->started);
  return 0;
}

/* A commit. Its changes are complete, its locks are held, and nobody sees it yet. */
EXPORT int fdatasync(int fd) {
  if (fsync(fd) < 0) return -1;
  int32_t most = shared()->longest_commit;
  if (most > 0) stand_aside(BUSY, shared()->monotonic + 1 + draw() % most);
  else if (steps_left > 0) stand_aside(BUSY, 0);
  return 0;
}

EXPORT int sync_file_range(int fd, off64_t offset, off64_t length, unsigned flags) {
  (void)offset, (void)length, (void)flags;
  return fcntl(fd, F_GETFD) < 0 ? -1 : 0;
}
