// Puts keys into an SQLite database, each in a durable transaction of its own: what "putnext bench store" measures against.
//
//   sqlite-load FILE [options]   WAL, synchronous=FULL, a COMMIT for each of --keys (1000) in turn, values of --bytes (100)
//
// SQLite has one writer at a time, so one connection that always commits is the most that any number of clients can do.
#include "peer.h"

#include <sqlite3.h>

struct options {
  const char *file;
  double seconds, warmup;
  unsigned keys, bytes;
};

static sqlite3 *db;

_Noreturn static void usage(void) {
  fprintf(stderr, "usage: sqlite-load FILE [--seconds S] [--warmup S] [--keys N] [--bytes N]\n");
  exit(2);
}

// Messages of SQLite need no JSON escaping: they quote only names, which are ours.
static void check(int code, const char *doing) {
  if (code == SQLITE_OK || code == SQLITE_DONE || code == SQLITE_ROW) return;
  printf("{\"error\":\"%s: %s\"}\n", doing, sqlite3_errstr(code));
  exit(1);
}

static void run(const char *sql) { check(sqlite3_exec(db, sql, NULL, NULL, NULL), sql); }

int main(int argc, char **argv) {
  static const struct option names[] = {{"seconds", 1, NULL, 's'}, {"warmup", 1, NULL, 'w'}, {"keys", 1, NULL, 'k'}, {"bytes", 1, NULL, 'b'}, {NULL, 0, NULL, 0}};
  struct options o = {.seconds = 3, .warmup = 0.5, .keys = 1000, .bytes = 100};
  for (int name; (name = getopt_long(argc, argv, "", names, NULL)) != -1;) {
    if (name == 's') o.seconds = number_argument("--seconds", optarg, 0.01, 86400);
    else if (name == 'w') o.warmup = number_argument("--warmup", optarg, 0, 3600);
    else if (name == 'k') o.keys = (unsigned)number_argument("--keys", optarg, 1, 1e9);
    else if (name == 'b') o.bytes = (unsigned)number_argument("--bytes", optarg, 0, 1 << 20);
    else usage();
  }
  if (argc - optind != 1) usage();
  o.file = argv[optind];
  bound_life(o.seconds + o.warmup);
  char *value = malloc(o.bytes + 1);
  if (value == NULL) fail("memory");
  memset(value, 'x', o.bytes);

  check(sqlite3_open(o.file, &db), "open");
  run("PRAGMA journal_mode=WAL");
  run("PRAGMA synchronous=FULL");
  run("CREATE TABLE IF NOT EXISTS store (key TEXT PRIMARY KEY, value BLOB) WITHOUT ROWID");
  sqlite3_stmt *put;
  check(sqlite3_prepare_v3(db, "INSERT OR REPLACE INTO store VALUES (?, ?)", -1, SQLITE_PREPARE_PERSISTENT, &put, NULL), "prepare");

  uint64_t count = 0;
  double begin = now_seconds() + o.warmup, end = begin + o.seconds;
  char key[32];
  for (unsigned i = 0; !stopped; i = (i + 1) % o.keys) {
    // Outside BEGIN and COMMIT a statement is a transaction, and is committed when it is done.
    int length = snprintf(key, sizeof key, "key/%u", i);
    sqlite3_bind_text(put, 1, key, length, SQLITE_STATIC);
    sqlite3_bind_blob(put, 2, value, (int)o.bytes, SQLITE_STATIC);
    check(sqlite3_step(put), "put");
    check(sqlite3_reset(put), "put");
    double t = now_seconds();
    // The commit that outlasts the period counts, and so does its time: on a busy disk it may be the only one.
    count += t >= begin;
    if (t >= end) break;
  }
  double seconds = now_seconds() - begin;
  sqlite3_finalize(put);
  sqlite3_close(db);
  printf("{\"count\":%llu,\"perSecond\":%.1f}\n", (unsigned long long)count, count == 0 ? 0 : (double)count / seconds);
  return 0;
}
