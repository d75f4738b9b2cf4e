/* Batches give the same results through a ring, without one, and where a seccomp filter forbids it. */
#include "check.h"
#include "exchange.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

enum { HEADS = 64, SPILLS = 8, BLOCK = 16, RX = DESC_WORDS, SPILL = RX + HEADS, PACKETS = 20000 };

static int pair[2];

static void stops_at_the_first_failure(struct ring *ring) {
  static uint8_t bytes[1 << 20] = {0, 1, 2, 3, 4, 5, 6, 7};
  struct iovec iov[8];
  struct packet packets[8];
  for (int i = 0; i < 8; i++) {
    iov[i] = (struct iovec){bytes + i, i == 5 ? sizeof bytes - 5 : 1};
    packets[i] = (struct packet){iov + i, 1};
  }
  struct written written = {0};
  uint8_t got;
  CHECK("its errno", write_several(ring, pair[0], packets, 8, &written) == EMSGSIZE && written.packets == 5);
  for (int i = 0; i < 5; i++) CHECK("in order", read(pair[1], &got, 1) == 1 && got == i);
  CHECK("none after it", read(pair[1], &got, 1) < 0);
  written.packets = 0;
  int error = 0;
  for (int i = 0; i < PACKETS && error == 0; i++) error = write_several(ring, pair[0], packets, 5, &written);
  CHECK("a full device does not block", error == EAGAIN);
  for (int i = 0; i < written.packets; i++) CHECK("each once", read(pair[1], &got, 1) == 1 && got == i % 5);
  CHECK("none comes late", read(pair[1], &got, 1) < 0);
}

static int32_t size_of(int number) { return number % 37 == 0 ? 2 * BLOCK : 1 + number % BLOCK; }

_Noreturn static void send_numbers(void) {
  uint8_t bytes[2 * BLOCK];
  alarm(60);
  for (int n = 0; n < PACKETS;)
    if (write(pair[1], memset(bytes, n, sizeof bytes), (size_t)size_of(n)) > 0) n++;
    else usleep(50);
  _exit(0);
}

/* The sender runs meanwhile, so packets also arrive in the middle of a batch. */
static void reads_each_packet_once(struct ring *ring) {
  uint8_t arena[(HEADS + SPILLS) * BLOCK];
  int32_t d[SPILL + SPILLS] = {[DESC_HEAD_CAPACITY] = BLOCK, [DESC_SPILL_CAPACITY] = BLOCK, [DESC_SPILL_COUNT] = SPILLS,
                               [DESC_RX_BASE] = RX, [DESC_SPILL_BASE] = SPILL};
  double clock;
  struct exchange x = {.fd = pair[0], .ring = ring, .desc = d, .desc_words = SPILL + SPILLS, .clock = &clock};
  x.regions[0] = (struct region){arena, sizeof arena};
  const pid_t sender = fork();
  if (sender == 0) send_numbers();
  for (int n = 0; n < PACKETS;) {
    for (int i = 0; i < HEADS + SPILLS; i++) d[RX + i] = i * BLOCK;
    const int32_t got = exchange_run(&x, 0, HEADS, 30000000);
    CHECK("the last block has a packet", got > 0 && d[RX + got - 1] != NO_PACKET);
    for (int i = 0, spill = 0; i < got; i++) {
      if (d[RX + i] == NO_PACKET) continue;
      CHECK("head", d[RX + i] == size_of(n) && arena[i * BLOCK] == (uint8_t)n);
      if (d[DESC_SPILL_USED] == SPILL_PAIRED) spill = i % SPILLS;
      if (d[RX + i] > BLOCK) CHECK("tail", arena[(HEADS + spill++) * BLOCK] == (uint8_t)n);
      n++;
    }
  }
  waitpid(sender, NULL, 0);
}

static void check_with(struct ring *ring) {
  stops_at_the_first_failure(ring);
  reads_each_packet_once(ring);
}

_Noreturn static void check_under_seccomp(void) {
  struct sock_filter kills_on_setup[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 425, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  };
  (void)prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L);
  (void)prctl(PR_SET_SECCOMP, (long)SECCOMP_MODE_FILTER, &(struct sock_fprog){4, kills_on_setup});
  check_with(&(struct ring){.batches = RING_AFTER_BATCHES});
  _exit(0);
}

void check_ring(void) {
  int room = 65536, status = -1;
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0) abort();
  (void)setsockopt(pair[0], SOL_SOCKET, SO_SNDBUF, &room, sizeof room);
  const pid_t child = fork();
  if (child == 0) check_under_seccomp();
  CHECK("a filter does not kill the process", waitpid(child, &status, 0) == child && status == 0);
  struct ring ring = {0};
  for (int i = 1; i < RING_AFTER_BATCHES; i++) CHECK("no ring for a few batches", !ring_takes(&ring, RING_PACKETS));
  const int is_there = ring_takes(&ring, RING_PACKETS);
  if (!is_there) printf("shim-check: no io_uring here; only the plain calls are checked\n");
  check_with(&ring);
  CHECK("a device's errors leave the ring open", ring_takes(&ring, RING_PACKETS) == is_there);
  if (is_there) close(ring.fd);
  ring.fd = -1;
  check_with(&ring);
  CHECK("a ring that fails is given up", ring.state == RING_OFF);
  close(pair[0]);
  close(pair[1]);
}
