/*
 * What the store has of each instance of a service, under name/SERVICE/INSTANCE. The key ends with the lease of whoever registered it.
 * Its create revision is the number of the registration.
 */

const ADDRESSES = 16;
const TEXTS = 32;
const TEXT_BYTES = 1024;

typedef string address<64>;

struct text { string name<63>; string value<TEXT_BYTES>; };

enum health { HEALTHY = 0, UNHEALTHY = 1, LEAVING = 2 };

struct entry {
  address addresses<ADDRESSES>;
  unsigned port;
  bool is_udp;
  unsigned weight;
  unsigned priority;
  health health;
  text texts<TEXTS>;
};

/** A later format has another number: who does not know it leaves the entry out. */
union stored_entry switch (unsigned format) {
case 1: entry entry;
};
