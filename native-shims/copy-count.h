/*
 * The library that "putnext copies" preloads into a program. It replaces the C library's functions that copy, and adds
 * their bytes to a table in a file. All processes of the program map that file, so their counts survive a SIGKILL.
 * Node also loads the library as an addon. A process counts nothing until src/tools/copies/preload.ts starts it.
 */
#ifndef PUTNEXT_COPY_COUNT_H
#define PUTNEXT_COPY_COUNT_H

#include "preload.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The environment variable with the path of the table. */
#define TABLE_VARIABLE "PUTNEXT_COPIES"

/* src/tools/copies/table.ts has the same layout, and explains the keys. */
#define ROW_COUNT 16384
#define KEYS_BYTES (16 << 20)
#define OPTION_BYTES 4084
/* The copies of a caller that are shorter than this have a row of their own. */
#define SHORT_BYTES 256

struct row {
  /* Hash of the key; 0 in a free row. */
  _Atomic uint64_t hash;
  _Atomic int64_t bytes, calls;
  uint32_t key_offset;
  _Atomic uint32_t key_bytes;
};

struct table {
  /* Length of the shortest copy that is counted. */
  uint32_t shortest_bytes;
  /* Length of the shortest copy that always gets its line. */
  uint32_t traced_bytes;
  _Atomic uint32_t used_key_bytes;
  /* The words in NODE_OPTIONS that load preload.ts. */
  char option[OPTION_BYTES];
  /* Row 0 has no key. It gets the counts for which the table has no room. */
  struct row rows[ROW_COUNT];
  char keys[KEYS_BYTES];
};

/* NULL if this process cannot map the file. */
extern struct table *table;
extern _Atomic bool is_counting;
/* While this is not negative, the thread's copies are added to it, and not to the table. */
extern PER_THREAD int64_t diverted_bytes;

/* Makes this thread remember its latest copies, so that JavaScript can give them a line afterwards. */
void remember_copies(void);
/* Removes the latest remembered copy of exactly this length from its row. Returns false if there is none. */
bool take_back(int64_t bytes);
void forget_copies(void);

/* Finds or adds the row of a key. */
uint32_t row_of(const char *key);
/* Returns 0 if the key has no row. */
uint32_t find_row(const char *key);
void add_to_row(uint32_t row, int64_t bytes);
/* Adds the rows of the kernel's copies, which must not be lost in a full table. */
void add_kernel_rows(void);
/* Marks one end of a socket pair as the relay's of "putnext run". The mark follows the socket into other processes. */
void mark_relay(int fd);
/* In a program other than Node.js: the row that names it, and that sums the bytes of its standard streams. */
extern uint32_t other_program_row;
void note_if_other_program(void);

#endif
