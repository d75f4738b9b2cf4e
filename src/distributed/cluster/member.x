/*
 * What a cluster keeps in its store, under member/CLUSTER/: who is there, the view that all agree on, and who has which piece of work.
 * An incarnation is the revision at which its presence was made, so no two members ever have the same.
 */

const NAME_BYTES = 63;
const MEMBERS = 256;
const GROUPS = 64;
typedef string name<NAME_BYTES>;

/** Work of this group is done here. */
struct served_group { name group; unsigned weight; };

/** here/NAME: written by the member itself. It ends with the member's lease. */
struct presence {
  string address<64>;
  unsigned heartbeat_ms;
  unsigned latency_us;                        /* of heartbeats, as it was last told; 0 if it was not yet */
  bool is_leaving;                            /* gives its work away, and goes then */
  served_group serves<GROUPS>;
};

/** A member in the view of a cluster. Its incarnation changes each time that it joins. */
struct seat { name name; string address<64>; hyper incarnation; };

/** The member that assigns the work of a group, in place of the master. */
struct delegate { name group; hyper member; };

/** view: one follows the other, and each has the next number. */
struct view {
  unsigned hyper number;                      /* @number */
  seat members<MEMBERS>;                      /* in the order of their coming */
  hyper master;
  delegate delegates<GROUPS>;
};

/** work/GROUP/NAME */
struct piece_assignment {
  hyper owner;                                /* 0 before the first one */
  hyper number;                               /* larger for each owner: what a `Fence` checks */
  hyper next;                                 /* the owner gives it to this member when it has stopped; 0 for nobody */
  bool is_over;                               /* the owner removes it when it has stopped */
};

/** drops/NAME: ends when the member was well for a while. */
struct drop_count { unsigned count; hyper last; };
