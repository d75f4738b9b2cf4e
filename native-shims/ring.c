/*
 * Several packets with one system call, for a device, which has no sendmmsg. See io_uring(7).
 * No request waits, so all are complete when the call returns, and the kernel keeps no pointer to our memory.
 */
#include "exchange.h"

#include <errno.h>
#include <sys/mman.h>
#include <sys/prctl.h>

/* From linux/io_uring.h, because system headers may be older than the running kernel. */
enum { CALL_SETUP = 425, CALL_ENTER = 426, ENTER_GETEVENTS = 1, OFFSET_REQUESTS = 0x10000000 };
enum { SUBMIT_ALL = 1 << 7, SINGLE_ISSUER = 1 << 12, DEFER_TASKRUN = 1 << 13, NO_SQARRAY = 1 << 16 };
enum { OP_READV = 1, OP_WRITEV = 2, OP_READ = 22, OP_WRITE = 23, LINKED = 4, NOWAIT = 8 };

struct parameters {
  uint32_t sq_entries, cq_entries, flags, unused[7];
  struct { uint32_t head, tail, unused[8]; } sq;
  struct { uint32_t head, tail, mask, entries, overflow, results, unused[4]; } cq;
};

struct ring_request {
  uint8_t operation, flags;
  uint16_t priority;
  int32_t fd;
  uint64_t offset, address;
  uint32_t length, rw_flags;
  uint64_t number, unused[3];
};

struct ring_result {
  uint64_t number;
  int32_t bytes;
  uint32_t flags;
};

enum { REQUESTS_BYTES = RING_PACKETS * sizeof(struct ring_request), RESULTS = 2 * RING_PACKETS };

void ring_close(struct ring *r) {
  if (r->state == RING_OPEN) {
    if (r->shared != MAP_FAILED) munmap(r->shared, r->shared_bytes);
    if (r->requests != MAP_FAILED) munmap(r->requests, REQUESTS_BYTES);
    close(r->fd);
  }
  r->state = RING_OFF;
}

/* Kernels before 6.6 refuse NO_SQARRAY. That also rules out those whose TUN driver does not know NOWAIT. */
static void ring_open(struct ring *r) {
  struct parameters p = {.flags = SUBMIT_ALL | SINGLE_ISSUER | DEFER_TASKRUN | NO_SQARRAY};
  /* A seccomp filter may answer by killing the process. */
  r->fd = prctl(PR_GET_SECCOMP, 0L, 0L, 0L, 0L) > 0 ? -1 : (int)syscall(CALL_SETUP, (long)RING_PACKETS, &p);
  r->state = r->fd < 0 ? RING_OFF : RING_OPEN;
  if (r->fd < 0) return;
  r->shared_bytes = p.cq.results + RESULTS * sizeof(struct ring_result);
  r->shared = mmap(NULL, r->shared_bytes, PROT_READ | PROT_WRITE, MAP_SHARED, r->fd, 0);
  r->requests = mmap(NULL, REQUESTS_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, r->fd, OFFSET_REQUESTS);
  if (r->shared == MAP_FAILED || r->requests == MAP_FAILED) {
    ring_close(r);
    return;
  }
  r->submitted = (uint32_t *)(r->shared + p.sq.tail);
  r->seen = (uint32_t *)(r->shared + p.cq.head);
  r->completed = (uint32_t *)(r->shared + p.cq.tail);
  r->results = (struct ring_result *)(r->shared + p.cq.results);
}

int ring_takes(struct ring *r, int count) {
  if (r == NULL || count < RING_PACKETS_MIN) return 0;
  if (r->state == RING_UNTRIED && ++r->batches >= RING_AFTER_BATCHES) ring_open(r);
  return r->state == RING_OPEN;
}

static long enter(const struct ring *r, long submit, long wait) {
  return syscall(CALL_ENTER, (long)r->fd, submit, wait, (long)ENTER_GETEVENTS, NULL, 0L);
}

void ring_move(struct ring *r, int fd, int writing, const struct packet *packets, int count, int32_t *bytes) {
  const uint32_t first = *r->submitted;
  for (int i = 0; i < count; i++) {
    const struct packet *p = packets + i;
    const int is_whole = p->count == 1;
    r->requests[(first + (uint32_t)i) % RING_PACKETS] = (struct ring_request){
        .operation = writing ? (is_whole ? OP_WRITE : OP_WRITEV) : (is_whole ? OP_READ : OP_READV),
        .flags = writing && i + 1 < count ? LINKED : 0,
        .fd = fd,
        .address = is_whole ? (uintptr_t)p->iov->iov_base : (uintptr_t)p->iov,
        .length = is_whole ? (uint32_t)p->iov->iov_len : (uint32_t)p->count,
        .rw_flags = NOWAIT,
        .number = (uint64_t)i,
    };
  }
  __atomic_store_n(r->submitted, first + (uint32_t)count, __ATOMIC_RELEASE);
  const long entered = enter(r, count, count);
  const uint32_t taken = entered < 0 ? 0 : (uint32_t)entered;
  /* A signal can end the call before the last of the linked writes. */
  while (__atomic_load_n(r->completed, __ATOMIC_ACQUIRE) - first < taken)
    if (enter(r, 0, taken) < 0 && errno != EINTR) break;
  const uint32_t completed = __atomic_load_n(r->completed, __ATOMIC_ACQUIRE) - first;
  for (int i = 0; i < count; i++) bytes[i] = -ECANCELED;
  for (uint32_t i = 0; i < completed; i++) {
    const struct ring_result *result = r->results + (first + i) % RESULTS;
    bytes[result->number] = result->bytes;
  }
  __atomic_store_n(r->seen, first + completed, __ATOMIC_RELEASE);
  if (completed != (uint32_t)count) ring_close(r);
}

int write_several(struct ring *r, int fd, const struct packet *packets, int count, struct written *written) {
  int32_t results[RING_PACKETS];
  const int uses_ring = ring_takes(r, count);
  if (uses_ring) ring_move(r, fd, 1, packets, count, results);
  for (int i = 0; i < count; i++) {
    /* Plain calls take over at the first failure, so errors are the same with and without a ring. */
    const ssize_t bytes = uses_ring && results[i] >= 0 ? results[i] : write_packet(fd, packets[i].iov, packets[i].count);
    if (bytes < 0) return errno;
    written->bytes += bytes;
    written->packets++;
  }
  return 0;
}
