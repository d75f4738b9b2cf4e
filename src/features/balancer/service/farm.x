/*
 * What the balancers of one virtual address keep in a store, under farm/ADDRESS/: connections that the next one cannot place by its table.
 */

const FLOWS = 256;

struct shared_flow {
  unsigned protocol;                          /* 6 or 17 */
  int client[4];
  int address[4];                             /* the virtual one */
  int ports;                                  /* the client's above the other */
  string backend<64>;                         /* its address, a space, and its port, 0 for the one that was asked for */
  bool isClosing;                             /* an end has said that it sends no more */
  unsigned via;                               /* the port by which the backend knows the client; 0 for direct return */
};

/**
 * flows/HOLDER/PAGE: written by the balancer that has the lease with this number. flows/HOLDER/+PAGE has connections that the next one could
 * place by its table, but does not know of.
 */
struct flow_page {
  unsigned format;                            /* 2 */
  shared_flow flows<FLOWS>;
};
