/*
 * The network lock manager, version 4 (RFC 1813, appendix II), without its asynchronous calls and shares, and the call
 * of the status monitor (X/Open XNFS, chapter 11) by which a host reports that it has restarted.
 */

typedef opaque bytes<1024>;
/* @latin1 */
typedef string host_name<1024>;

enum lock_status {
  GRANTED = 0,
  DENIED = 1,
  DENIED_NOLOCKS = 2,
  BLOCKED = 3,
  DENIED_GRACE_PERIOD = 4,
  DEADLCK = 5,
  ROFS = 6,
  STALE_FH = 7,
  FBIG = 8,
  FAILED = 9
};

struct range_lock {
  host_name caller_name;
  bytes handle;
  bytes owner;
  int process;
  unsigned hyper offset;
  unsigned hyper length;               /* 0: to the end of the file, however it grows */
};

struct lock_holder {
  bool exclusive;
  int process;
  bytes owner;
  unsigned hyper offset;
  unsigned hyper length;
};

union test_outcome switch (lock_status status) {
case DENIED:
  lock_holder holder;
default:
  void;
};

struct test_args { bytes cookie; bool exclusive; range_lock lock; };
struct lock_args { bytes cookie; bool block; bool exclusive; range_lock lock; bool reclaim; int state; };
struct cancel_args { bytes cookie; bool block; bool exclusive; range_lock lock; };
struct unlock_args { bytes cookie; range_lock lock; };
struct test_result { bytes cookie; test_outcome outcome; };
struct lock_result { bytes cookie; lock_status status; };
struct restart { host_name name; int state; };

program NLM_PROGRAM {
  version NLM_V4 {
    /* @idempotent */
    test_result NLM_TEST(test_args) = 1;
    lock_result NLM_LOCK(lock_args) = 2;
    lock_result NLM_CANCEL(cancel_args) = 3;
    lock_result NLM_UNLOCK(unlock_args) = 4;
    /* From the server to a client that waits. */
    lock_result NLM_GRANTED(test_args) = 5;
  } = 4;
} = 100021;

program STATUS_PROGRAM {
  version STATUS_V1 {
    /* @idempotent */
    void STATUS_NOTIFY(restart) = 6;
  } = 1;
} = 100024;

/* The file .putnext-nfs-key.locks in the first export: hosts that may hold locks. */

const HOSTS = 1024;

struct locking_host {
  string address<64>;
  string server<64>;                   /* the address that it called */
};

struct locking_hosts { int state; locking_host hosts<HOSTS>; };

union stored_hosts switch (unsigned format) {
case 1:
  locking_hosts known;
};
