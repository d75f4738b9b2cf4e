/*
 * Leases that keep the caches of clients right, beside NFS on the same port. A client that holds a file hears of a change by another one before it
 * happens. If the client is silent, the change waits until its leases have ended.
 */

const FILES = 1024;                    /* of one answer */

typedef opaque session[16];
typedef opaque handle<64>;

struct begin_reply {
  session session;
  unsigned term_ms;                    /* how long its leases last after each CACHE_LISTEN */
};

struct recall_reply {
  bool is_known;                       /* false: the session has ended, and its leases with it */
  unsigned number;
  handle files<FILES>;                 /* that others want to change */
};

program CACHE_PROGRAM {
  version CACHE_V1 {
    /* Begins a session, which ends when it is silent for its term. */
    begin_reply CACHE_BEGIN(void) = 1;
    /* Asks for a lease of a file or directory. False: somebody changes it now, or there are too many. @idempotent */
    bool CACHE_HOLD(session, handle) = 2;
    /* Gives back what the answer with this number named, renews all other leases, and waits for a third of the term until files are called back. @idempotent */
    recall_reply CACHE_LISTEN(session, unsigned) = 3;
    /* Gives everything back. @idempotent */
    void CACHE_END(session) = 4;
  } = 1;
} = 0x20706e07;
