/*
 * What clients and file servers keep in a store of locked files, under nfs-lock/EXPORT/PATH, as long as the lease of the lock lasts. If nobody has called
 * from the address of a lock, the server says under nfs-callers/EXPORT/PATH who has.
 */

const CALLERS = 16;

/** Changes of the file, or of all below a directory, are for this client alone. */
struct file_lock {
  string address<64>;                         /* from which it calls; empty for any */
  string machine<255>;                        /* as its credentials name it; empty for any */
  bool is_granted;                            /* the file server refuses others from now on */
};

union stored_lock switch (unsigned format) {
case 1:
  file_lock lock;
};

typedef string caller_address<64>;

union stored_callers switch (unsigned format) {
case 1:
  caller_address callers<CALLERS>;            /* addresses; who called last comes first */
};
