/*
 * The data path without Node: batched writev and readv between a descriptor array and a file descriptor.
 * Kept free of Node-API so that the sanitizer build can run it on its own.
 */
#ifndef PUTNEXT_EXCHANGE_H
#define PUTNEXT_EXCHANGE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { REGION_COUNT = 64, FRAGMENT_MAX = 64, PACKET_MAX = 1 << 20, STREAM_FRAGMENT_MAX = 512 };

/* Word offsets in the descriptor array; src/stack/host/shim.ts has the same table. */
enum {
  DESC_TX_DONE = 0,        /* out: packets written */
  DESC_TX_ERRNO = 1,       /* out: errno that stopped writing, or 0 */
  DESC_SPILL_USED = 2,     /* out: spill blocks that hold part of a packet, or SPILL_PAIRED */
  DESC_RX_ERRNO = 3,       /* out: errno that ended reading, or 0 */
  DESC_HEAD_CAPACITY = 4,  /* in: bytes in a head block */
  DESC_SPILL_CAPACITY = 5, /* in: bytes in a spill block */
  DESC_SPILL_COUNT = 6,    /* in: spill blocks offered */
  DESC_TX_BASE = 7,        /* in: word index of the packets to write */
  DESC_RX_BASE = 8,        /* in: word index of the head offsets; lengths come back here */
  DESC_SPILL_BASE = 9,     /* in: word index of the spill offsets */
  DESC_TX_BYTES = 10,      /* out */
  DESC_RX_BYTES = 11,      /* out */
  DESC_SOCKET = 12,        /* in: not 0 for a socket, which moves several packets with one call */
  DESC_TAG_BASE = 13,      /* in: word index where the VLAN tag of each frame comes back; 0: not wanted */
  DESC_SPLIT = 14,         /* in: a SPLIT_ value for TCP super-segments, or JOIN_DATAGRAMS; each packet has a virtio header */
  DESC_TX_PACKETS = 15,    /* out: packets that the device got, which are more than DESC_TX_DONE after splitting */
  DESC_WORDS = 16
};

enum { SPLIT_NONE, SPLIT_READ_ONLY, SPLIT_IN_PLACE, JOIN_DATAGRAMS };

/* Each packet has the spill block of its own number, modulo DESC_SPILL_COUNT. */
enum { SPILL_PAIRED = -1 };

/* The length for a head block that stayed empty between two packets. */
enum { NO_PACKET = -1 };

struct region {
  uint8_t *base;
  size_t length;
};

struct packet {
  const struct iovec *iov;
  int count;
};

/* A ring pays from a few packets on. A process that sees few such batches never opens one. */
enum { RING_PACKETS = 64, RING_PACKETS_MIN = 4, RING_AFTER_BATCHES = 64, BATCH_FRAGMENTS = 4 * FRAGMENT_MAX };

/* An io_uring for all devices of one thread. It begins as zeros. */
struct ring {
  enum { RING_UNTRIED, RING_OPEN, RING_OFF } state;
  int fd, batches;
  uint8_t *shared;
  size_t shared_bytes;
  uint32_t *submitted, *completed, *seen;
  struct ring_request *requests;
  struct ring_result *results;
};

struct exchange {
  int fd;
  struct ring *ring;                   /* NULL: one call for each packet */
  int32_t last_burst;                  /* short packets that were last read in a row */
  int32_t *desc;
  size_t desc_words;
  double *clock;                       /* clock[0] receives the time in microseconds */
  uint64_t pinned;                     /* bit n: regions[n] was pinned for the next exchange */
  struct region regions[REGION_COUNT]; /* 0 is the arena */
};

double clock_us(void);

/* Returns the number of head blocks used, or -EINVAL for a descriptor that points outside its memory. */
int32_t exchange_run(struct exchange *x, int32_t tx_count, int32_t rx_max, int32_t timeout_us);

/* The totals that a device has accepted. */
struct written {
  int64_t bytes;
  int32_t packets;
};

/* True if a batch of `count` packets goes through the ring. False for good where io_uring is missing or forbidden. */
int ring_takes(struct ring *r, int count);

/*
 * Writes or reads up to RING_PACKETS packets in order. A write that fails cancels the rest.
 * `bytes` gets the size or -errno of each.
 */
void ring_move(struct ring *r, int fd, int writing, const struct packet *packets, int count, int32_t *bytes);
void ring_close(struct ring *r);

/* Writes up to RING_PACKETS packets in order, and stops at the first that fails. Returns 0 or its errno. */
int write_several(struct ring *r, int fd, const struct packet *packets, int count, struct written *written);

/* The number of leading packets that can be written as one: 1, or more for equal UDP datagrams of one flow. */
int datagram_run(const struct packet *packets, int count);

/* Writes such a run, of at most BATCH_FRAGMENTS fragments. Returns 0 if the device took none of it. */
int write_run(int fd, const struct packet *packets, int count, struct written *written);

/* True when the virtio header in a packet's first fragment announces a TCP super-segment. */
int is_super_segment(const struct iovec *iov);

/*
 * Writes such a packet of `count` fragments segment by segment, with checksums. Returns 0 or the errno.
 * With `in_place`, bytes of the fragments may change during the call, so no other thread may read them.
 */
int write_split(struct ring *r, int fd, const struct iovec *packet, int count, int in_place, struct written *written);

/* Writes or reads `count` fragments [region, offset, length] at word `at` with one call; bytes moved or -errno. */
int32_t stream_move(struct exchange *x, int fd, int32_t at, int32_t count, int writing);

/* Ones-complement sum of bytes taken as big-endian 16-bit words, folded to 16 bits; an odd end is padded with 0. */
uint16_t checksum_sum(const uint8_t *bytes, size_t length, uint32_t initial);

/*
 * One packet to or from a device. The C library's own calls are cancellation points, which costs two atomic operations
 * in a process with threads. A single piece spares the kernel the import of a vector.
 */
static inline ssize_t write_packet(int fd, const struct iovec *iov, int count) {
  return count == 1 ? syscall(SYS_write, fd, iov->iov_base, iov->iov_len) : syscall(SYS_writev, fd, iov, (long)count);
}

static inline ssize_t read_packet(int fd, const struct iovec *iov, int count) {
  return count == 1 ? syscall(SYS_read, fd, iov->iov_base, iov->iov_len) : syscall(SYS_readv, fd, iov, (long)count);
}

/* True when [offset, offset + length) lies inside `limit` bytes; negative values never do. */
static inline int in_bounds(int64_t offset, int64_t length, size_t limit) {
  return offset >= 0 && length >= 0 && (uint64_t)offset <= limit && (uint64_t)length <= limit - (uint64_t)offset;
}

#endif
