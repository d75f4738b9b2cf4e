/* Counts the calls of memcpy and memmove by the address of their caller. */
#include "copy-count.h"

#include <errno.h>
#include <limits.h>
#include <link.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CALLER_COUNT 65521
#define PROBES_MAX 8
#define RECENT_MAX 1024
#define ROW_BITS 14
_Static_assert(ROW_COUNT == 1 << ROW_BITS, "a row must fit beside an address");

PER_THREAD int64_t diverted_bytes = -1;

/* A cache. One word holds a caller's address, whether its copy is short, and its row, so that threads need no lock. */
static _Atomic uint64_t callers[CALLER_COUNT];
/* A ring of the thread's latest copies. One word holds a copy's length and its row. */
static PER_THREAD uint64_t *recent;
static PER_THREAD uint64_t recent_count;
static char program_path[PATH_MAX];
static __typeof__(memmove) *real_move;

/* After a fork, the lock of dl_iterate_phdr may belong to a thread that is gone. */
static void stop_counting(void) { is_counting = false; }

__attribute__((constructor)) static void find_real_move(void) {
  pthread_atfork(NULL, NULL, stop_counting);
  real_move = REAL(memmove);
  if (readlink("/proc/self/exe", program_path, sizeof program_path - 1) < 0) errno = 0;
}

struct search {
  uintptr_t address;
  bool is_short;
  char key[1024];
};

static int describe_caller(struct dl_phdr_info *object, size_t size, void *data) {
  (void)size;
  struct search *search = data;
  uintptr_t offset = search->address - object->dlpi_addr;
  for (const ElfW(Phdr) *part = object->dlpi_phdr; part < object->dlpi_phdr + object->dlpi_phnum; part++) {
    if (part->p_type != PT_LOAD || offset - part->p_vaddr >= part->p_memsz) continue;
    const char *path = *object->dlpi_name != 0 ? object->dlpi_name : program_path;
    return snprintf(search->key, sizeof search->key, "%s\n%lu\n%.990s", search->is_short ? "short" : "native",
                    (unsigned long)offset, path);
  }
  return 0;
}

static __attribute__((noinline)) uint32_t find_caller(uintptr_t caller, bool is_short) {
  /* Code that V8 generated belongs to no file. */
  struct search search = {caller, is_short, "unattributed\n"};
  dl_iterate_phdr(describe_caller, &search);
  return row_of(search.key);
}

static uint32_t row_of_caller(uintptr_t caller, bool is_short) {
  uint64_t name = (uint64_t)caller << 1 | is_short;
  _Atomic uint64_t *slot;
  for (int probe = 0; probe < PROBES_MAX; probe++) {
    uint64_t known = *(slot = callers + (name + probe) % CALLER_COUNT);
    if (known >> ROW_BITS == name) return known % ROW_COUNT;
    if (known == 0) break;
  }
  uint32_t row = find_caller(caller, is_short);
  *slot = name << ROW_BITS | row;
  return row;
}

static __attribute__((noinline)) void count_for(uintptr_t caller, size_t bytes) {
  uint32_t row = row_of_caller(caller, bytes < SHORT_BYTES);
  add_to_row(row, bytes);
  if (recent != NULL && bytes >= SHORT_BYTES) recent[recent_count++ % RECENT_MAX] = (uint64_t)bytes << ROW_BITS | row;
}

void remember_copies(void) {
  if (recent == NULL) recent = calloc(RECENT_MAX, sizeof *recent);
}

void forget_copies(void) { recent_count = 0; }

bool take_back(int64_t bytes) {
  for (uint64_t age = 1; age <= recent_count && age <= RECENT_MAX; age++) {
    uint64_t *copy = recent + (recent_count - age) % RECENT_MAX;
    if (bytes <= 0 || *copy >> ROW_BITS != (uint64_t)bytes) continue;
    table->rows[*copy % ROW_COUNT].bytes -= bytes;
    table->rows[*copy % ROW_COUNT].calls--;
    *copy = 0;
    return true;
  }
  return false;
}

/* Constructors of other libraries run before ours. The volatile keeps the compiler from calling memmove here. */
static void *move_slowly(volatile char *to, const char *from, size_t bytes) {
  if (to < from)
    for (size_t i = 0; i < bytes; i++) to[i] = from[i];
  else
    while (bytes-- > 0) to[bytes] = from[bytes];
  return (void *)to;
}

static inline void *move(void *to, const void *from, size_t bytes, void *caller) {
  if (is_counting && bytes >= table->shortest_bytes && to != from) {
    if (diverted_bytes >= 0) diverted_bytes += bytes;
    else count_for((uintptr_t)caller, bytes);
  }
  return real_move != NULL ? real_move(to, from, bytes) : move_slowly(to, from, bytes);
}

#define CALLER __builtin_return_address(0)

EXPORT void *memcpy(void *to, const void *from, size_t bytes) { return move(to, from, bytes, CALLER); }
EXPORT void *memmove(void *to, const void *from, size_t bytes) { return move(to, from, bytes, CALLER); }

/* Programs that were compiled with _FORTIFY_SOURCE call these. */
EXPORT void *__memmove_chk(void *to, const void *from, size_t bytes, size_t room) {
  return bytes > room ? REAL(__memmove_chk)(to, from, bytes, room) : move(to, from, bytes, CALLER);
}
EXPORT void *__memcpy_chk(void *to, const void *from, size_t bytes, size_t room) __attribute__((alias("__memmove_chk")));
