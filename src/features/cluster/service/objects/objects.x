/*
 * Objects on other nodes. A reference goes wherever an interface has "opaque reference<REFERENCE_BYTES>", and holds an object_reference.
 *
 * A call of an object is one of procedure 3 or 4 of this program, which are not declared here: its argument is a key, the unsigned numbers of
 * program, version and procedure that the object implements, and right behind them the arguments of that procedure. Its result is that procedure's.
 * 4 is for procedures that may run twice. PROG_UNAVAIL says that the object is gone.
 */

const REFERENCE_BYTES = 128;
const OBJECTS_HELD = 1024;

struct key {
  unsigned id;
  int secret[4];                              /* 128 bits that nobody can guess */
};

struct object_address { string address<64>; unsigned port; key key; };

/** A later format has another number. */
union object_reference switch (unsigned format) {
case 1: object_address location;
};

struct hold_request {
  opaque holder[16];                          /* a program, as long as it lives */
  key keys<OBJECTS_HELD>;
};

struct hold_reply {
  unsigned ttl_ms;                            /* hold them again before that */
  bool exists<OBJECTS_HELD>;                  /* in the order of the keys */
};

program OBJECTS {
  version OBJECTS_V1 {
    /* Keeps objects for a while. @idempotent */
    hold_reply OBJECTS_HOLD(hold_request) = 1;
    /* Does not need them any more. @idempotent */
    void OBJECTS_RELEASE(hold_request) = 2;
  } = 1;
} = 0x20706e0c;
