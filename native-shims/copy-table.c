/* The shared table of counts, and the means by which each process of a program finds it. */
#include "copy-count.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define PROBES_MAX 256

struct table *table;
_Atomic bool is_counting;
/* The entry of the environment that led to the table. */
static char table_entry[4096];

static void write_key(struct row *row, const char *key) {
  uint32_t bytes = strlen(key), offset = atomic_fetch_add(&table->used_key_bytes, bytes);
  if (offset + bytes > KEYS_BYTES) return;
  REAL(memmove)(table->keys + offset, key, bytes);
  row->key_offset = offset;
  row->key_bytes = bytes;
}

/* FNV-1a; never 0. */
static uint64_t hash_of(const char *key) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char *at = key; *at != 0; at++) hash = (hash ^ (uint8_t)*at) * 0x100000001b3;
  return hash | 1;
}

uint32_t find_row(const char *key) {
  uint64_t hash = hash_of(key);
  for (uint32_t probe = 0; probe < PROBES_MAX; probe++) {
    uint32_t index = 1 + (hash + probe) % (ROW_COUNT - 1);
    if (table->rows[index].hash == hash) return index;
    if (table->rows[index].hash == 0) break;
  }
  return 0;
}

uint32_t row_of(const char *key) {
  uint64_t hash = hash_of(key);
  for (uint32_t probe = 0; probe < PROBES_MAX; probe++) {
    uint32_t index = 1 + (hash + probe) % (ROW_COUNT - 1);
    uint64_t found = 0;
    if (atomic_compare_exchange_strong(&table->rows[index].hash, &found, hash)) write_key(table->rows + index, key);
    if (found == 0 || found == hash) return index;
  }
  return 0;
}

void add_to_row(uint32_t row, int64_t bytes) {
  table->rows[row].bytes += bytes;
  table->rows[row].calls++;
}

/* Many npm scripts replace NODE_OPTIONS. This runs before Node reads the variable. */
static void restore_option(void) {
  const char *options = getenv("NODE_OPTIONS") ?: "";
  char *joined;
  if (strstr(options, table->option) != NULL || asprintf(&joined, "%s %s", table->option, options) < 0) return;
  setenv("NODE_OPTIONS", joined, 1);
  free(joined);
}

__attribute__((constructor)) static void map_table(void) {
  int before = errno, fd = open(getenv(TABLE_VARIABLE) ?: "", O_RDWR | O_CLOEXEC);
  void *memory = mmap(NULL, sizeof *table, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  close(fd);
  if (memory != MAP_FAILED) {
    table = memory;
    snprintf(table_entry, sizeof table_entry, TABLE_VARIABLE "=%s", getenv(TABLE_VARIABLE));
    restore_option();
    note_if_other_program();
  }
  errno = before;
}

/* A program that starts without our variables, or as another user, cannot be counted, so the report names it. */
static void note_if_uncounted(const char *path, char *const *variables) {
  bool has_table = false, has_library = false;
  for (; variables != NULL && *variables != NULL; variables++) {
    has_table |= strcmp(*variables, table_entry) == 0;
    has_library |= strncmp(*variables, "LD_PRELOAD=", 11) == 0 && strstr(*variables, "/copy-count.so") != NULL;
  }
  if (table == NULL || (has_table && has_library && access(table_entry + sizeof TABLE_VARIABLE, W_OK) == 0)) return;
  char key[512];
  snprintf(key, sizeof key, "uncounted\n%s", path);
  add_to_row(row_of(key), 0);
}

EXPORT int execve(const char *path, char *const argv[], char *const variables[]) {
  note_if_uncounted(path, variables);
  return REAL(execve)(path, argv, variables);
}

EXPORT int execvp(const char *path, char *const argv[]) {
  note_if_uncounted(path, environ);
  return REAL(execvp)(path, argv);
}

EXPORT int posix_spawn(pid_t *pid, const char *path, const posix_spawn_file_actions_t *actions,
                       const posix_spawnattr_t *attributes, char *const argv[], char *const variables[]) {
  if (access(path, X_OK) == 0) note_if_uncounted(path, variables);
  return REAL(posix_spawn)(pid, path, actions, attributes, argv, variables);
}
