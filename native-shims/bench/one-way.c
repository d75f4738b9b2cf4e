/*
 * one-way FROM TO ADDRESS PER_SECOND BYTES --seconds=S --warmup=S
 * Sends datagrams at a steady rate from one network namespace to ADDRESS in another, and prints their loss and delay as
 * JSON. The kernel stamps each arrival, so this program's own waking does not count.
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { BATCH = 64, BYTES_MAX = 1472, COUNT_MAX = 50000000, BUFFER_BYTES = 1 << 29 };
/* A datagram counts as lost if none has arrived for this long, in µs. */
static const double SILENCE_US = 500e3;

struct note {
  double sent_us;
  long is_measured;
};

static time_t epoch;
static double *delays, first_us, last_us, heard_us;
static long received, arrived;

static double us_of(const struct timespec *t) { return (double)(t->tv_sec - epoch) * 1e6 + (double)t->tv_nsec / 1e3; }

static double now_us(void) {
  struct timespec t;
  clock_gettime(CLOCK_REALTIME, &t);
  return us_of(&t);
}

static int socket_in(const char *namespace) {
  if (setns(open(namespace, O_RDONLY), CLONE_NEWNET) != 0) err(1, "%s", namespace);
  return socket(AF_INET, SOCK_DGRAM, 0);
}

static void receive(int fd, long most) {
  struct note notes[BATCH];
  struct iovec iov[BATCH];
  struct mmsghdr messages[BATCH];
  _Alignas(size_t) char controls[BATCH][CMSG_SPACE(sizeof(struct timespec))];
  for (int got = BATCH; got == BATCH;) {
    for (int i = 0; i < BATCH; i++) {
      iov[i] = (struct iovec){&notes[i], sizeof notes[i]};
      messages[i].msg_hdr = (struct msghdr){
          .msg_iov = &iov[i], .msg_iovlen = 1, .msg_control = controls[i], .msg_controllen = sizeof controls[i]};
    }
    got = recvmmsg(fd, messages, BATCH, MSG_DONTWAIT, NULL);
    for (int i = 0; i < got; i++, arrived++) {
      struct timespec t;
      memcpy(&t, CMSG_DATA(CMSG_FIRSTHDR(&messages[i].msg_hdr)), sizeof t);
      heard_us = us_of(&t);
      if (!notes[i].is_measured || received == most) continue;
      if (received == 0) first_us = heard_us;
      last_us = heard_us;
      delays[received++] = heard_us - notes[i].sent_us;
    }
  }
}

static int ascending(const void *a, const void *b) {
  return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

static void report(long sent, double sending_us) {
  double sum = 0;
  if (received < 2) errx(1, "%ld datagrams arrived", received);
  qsort(delays, (size_t)received, sizeof *delays, ascending);
  for (long i = 0; i < received; i++) sum += delays[i];
  printf("{\"sent\":%ld,\"lost\":%ld,\"sentPerSecond\":%.1f,\"perSecond\":%.1f,", sent, sent - received,
         (double)sent * 1e6 / sending_us, (double)(received - 1) * 1e6 / (last_us - first_us));
  printf("\"meanUs\":%.1f,\"medianUs\":%.1f,\"p99Us\":%.1f,\"maxUs\":%.1f}\n", sum / (double)received,
         delays[received / 2], delays[received * 99 / 100], delays[received - 1]);
}

int main(int argc, char **argv) {
  double seconds = 0, warmup = 0;
  if (argc != 8 || sscanf(argv[6], "--seconds=%lf", &seconds) != 1 || sscanf(argv[7], "--warmup=%lf", &warmup) != 1)
    errx(2, "usage: one-way FROM TO ADDRESS PER_SECOND BYTES --seconds=S --warmup=S");
  const double rate = atof(argv[4]);
  const size_t bytes = (size_t)atoi(argv[5]);
  if (!(rate > 0 && seconds > 0 && warmup >= 0 && rate * (seconds + warmup) < COUNT_MAX))
    errx(2, "the rate or a time is out of range");
  if (bytes < sizeof(struct note) || bytes > BYTES_MAX) errx(2, "BYTES is out of range");
  const long most = (long)(rate * seconds) + 2, unmeasured = (long)(rate * warmup);
  const int from = socket_in(argv[1]), to = socket_in(argv[2]), on = 1, room = BUFFER_BYTES;
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {inet_addr(argv[3])}};
  socklen_t size = sizeof address;
  delays = calloc((size_t)most, sizeof *delays);
  if (delays == NULL || setsockopt(to, SOL_SOCKET, SO_TIMESTAMPNS, &on, sizeof on) != 0) err(1, "timestamps");
  if (setsockopt(to, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof room) != 0) err(1, "the receive buffer");
  if (bind(to, (void *)&address, size) != 0 || getsockname(to, (void *)&address, &size) != 0 ||
      connect(from, (void *)&address, size) != 0)
    err(1, "%s", argv[3]);
  epoch = time(NULL);

  /* The first datagram waits for ARP, and so would all behind it. */
  union { struct note note; char bytes[BYTES_MAX]; } datagram = {0};
  send(from, &datagram, bytes, 0);
  for (int waits = 0; arrived == 0 && waits < 200; waits++, receive(to, most)) usleep(10000);
  arrived = 0;

  const double began = now_us();
  double measured_from = began, sent_us = began;
  long sent = 0;
  /* A sender that cannot keep its rate stops in time too. */
  const double ends_us = began + 1.2e6 * (warmup + seconds);
  while (sent < unmeasured + most && (sent_us < ends_us || sent < unmeasured + 2)) {
    for (int i = 0; i < BATCH && sent < unmeasured + most; i++, sent++) {
      if ((sent_us = now_us()) < began + (double)sent * 1e6 / rate) break;
      if (sent == unmeasured) measured_from = sent_us;
      datagram.note = (struct note){sent_us, sent >= unmeasured};
      send(from, &datagram, bytes, 0);
    }
    receive(to, most);
    const double wait_us = began + (double)sent * 1e6 / rate - now_us();
    if (wait_us > 0) usleep((useconds_t)wait_us);
  }
  for (heard_us = sent_us; arrived < sent && now_us() < heard_us + SILENCE_US; receive(to, most)) usleep(10000);
  report(sent - unmeasured, sent_us - measured_from + 1e6 / rate);
}
