// Short packets in batches, through the shim's own io_uring: the ceilings have it wherever the node has it.
#ifndef PUTNEXT_BENCH_TUN_BATCH_H
#define PUTNEXT_BENCH_TUN_BATCH_H

#include "../exchange.h"
#include "tun-device.h"

#define SHORT_BYTES 1600
#define READ_AHEAD 16

static struct ring ring;

static struct {
  uint8_t frames[READ_AHEAD][PACKET_BYTES_MAX + 1 + SHORT_BYTES];
  int32_t sizes[READ_AHEAD];
  // `streak` counts the short packets that were read in a row.
  int left, streak;
} ahead;

static struct {
  uint8_t frames[RING_PACKETS][SHORT_BYTES];
  struct iovec vectors[RING_PACKETS];
  struct packet packets[RING_PACKETS];
  int count;
} queued;

static inline void read_ahead(int fd, size_t bytes) {
  struct iovec vectors[READ_AHEAD];
  struct packet packets[READ_AHEAD];
  for (int i = 0; i < READ_AHEAD; i++) {
    vectors[i] = (struct iovec){ahead.frames[i], bytes};
    packets[i] = (struct packet){vectors + i, 1};
  }
  ring_move(&ring, fd, 0, packets, READ_AHEAD, ahead.sizes);
  ahead.left = READ_AHEAD;
}

// As read_device, for a buffer that holds the longest frame.
static inline ssize_t read_batched(int fd, void *frame, size_t bytes) {
  if (ahead.left == 0 && ring_takes(&ring, ahead.streak)) read_ahead(fd, bytes);
  while (ahead.left > 0) {
    int at = READ_AHEAD - ahead.left--, size = ahead.sizes[at];
    if (size <= 0 || size > SHORT_BYTES) ahead.streak = 0;
    if (size <= 0) continue;
    memcpy(frame, ahead.frames[at], (size_t)size);
    return size;
  }
  ssize_t got = read_device(fd, frame, bytes);
  ahead.streak = got > 0 && got <= SHORT_BYTES ? ahead.streak % RING_PACKETS + 1 : 0;
  return got;
}

static inline void flush_writes(int fd) {
  if (queued.count > 0) write_several(&ring, fd, queued.packets, queued.count, &(struct written){0});
  queued.count = 0;
}

// A short frame waits for flush_writes.
static inline void write_batched(int fd, const void *frame, size_t bytes) {
  if (bytes > SHORT_BYTES || queued.count == RING_PACKETS) flush_writes(fd);
  if (bytes > SHORT_BYTES) {
    write_device(fd, frame, bytes);
    return;
  }
  int at = queued.count++;
  queued.vectors[at] = (struct iovec){memcpy(queued.frames[at], frame, bytes), bytes};
  queued.packets[at] = (struct packet){queued.vectors + at, 1};
}

#endif
