/* The calls to a centre. Their bodies are JSON (messages.ts), so versions of Putnext may differ in the keys that they know. */

const REPORT_BYTES = 131072;
const REQUEST_BYTES = 2097152;
const REPLY_BYTES = 4000000;

enum centre_outcome {
  DONE = 0,
  REFUSED = 1,
  STANDBY = 2,                                /* this centre is not the active one, and has done nothing */
  NEEDS_NODE_FILE = 3,                        /* send the report again, with the node's own file */
  NEEDS_CHANGE = 4,                           /* send the command again, as a change */
  QUEUED = 5,                                 /* other nodes are downloading: ask again to keep the place in the queue */
  OTHER_STORE = 6                             /* the report names another store than this centre's, and was dropped */
};

struct centre_refusal { string code<64>; string message<>; string hint<>; };

/** Where nodes reach a centre. The address is empty if that centre listens on all addresses of its machine. */
struct active_centre { string node<63>; string address<255>; unsigned port; };

struct centre_store {
  hyper id;
  hyper predecessors<64>;
  bool is_blank;                              /* the centre's configuration has never been changed */
};

union centre_reply switch (centre_outcome outcome) {
case DONE: opaque body<REPLY_BYTES>;
case REFUSED: centre_refusal refusal;
case STANDBY: active_centre *active;
case NEEDS_NODE_FILE: void;
case NEEDS_CHANGE: void;
case QUEUED: void;
case OTHER_STORE: centre_store store;
};

struct package_offset {
  string digest<64>;
  unsigned offset;
  unsigned bytes;                             /* size of the whole archive */
};

struct command_call {
  string name<64>;
  string user<64>;                            /* the caller's claim, for a centre without trust */
  string request<REQUEST_BYTES>;
  string signature<32768>;                    /* of a change, with the key of the asker's ticket; or empty */
};

typedef string report_text<REPORT_BYTES>;

/** For nodes. */
program CENTRE {
  version CENTRE_V1 {
    centre_reply CENTRE_FOLLOW(report_text) = 1;    /* @idempotent waits for another assignment; empty if there is none */
    centre_reply CENTRE_FETCH(package_offset) = 2;  /* @idempotent */
  } = 1;
} = 0x20706e10;

/** For people. */
program COMMANDS {
  version COMMANDS_V1 {
    centre_reply COMMANDS_ASK(command_call) = 1;    /* @idempotent runs a command that changes nothing */
    centre_reply COMMANDS_CHANGE(command_call) = 2;
  } = 1;
} = 0x20706e11;
