/*
 * What the store has of services that move between nodes. Under service/SERVICE/ are the places: home, where it is to run; at/NODE, who can run it;
 * running, who does. The last two end with a lease. Under service-state/SERVICE/ is what the next instance begins with: state and sessions.
 */

const STATE_BYTES = 1000000;
const REPLY_BYTES = 65536;
const SESSIONS = 1024;
const CALLS = 4096;
const TROUBLE_BYTES = 1000;

struct placement {
  string node<63>;
  string trouble<TROUBLE_BYTES>;              /* why it does not run there; empty if there is none */
};

/** A later format has another number. */
union stored_placement switch (unsigned format) {
case 1: placement placement;
};

struct state {
  unsigned state_version;                     /* of the service's own format */
  opaque bytes<STATE_BYTES>;
};

union stored_state switch (unsigned format) {
case 1: state state;
};

/** A call that its client may send again. */
struct cached_call {
  int xid;
  int checksum;
  bool ran;
  opaque reply<REPLY_BYTES>;                  /* empty if there is none */
};

struct saved_session {
  opaque request<400>;
  opaque handle<400>;
  int *oldest;
  cached_call calls<CALLS>;
};

union stored_sessions switch (unsigned format) {
case 1: saved_session sessions<SESSIONS>;
};
