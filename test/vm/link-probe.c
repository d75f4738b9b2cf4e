/*
 * link-probe FROM TO ADDRESS KIND: sends numbered datagrams from one network namespace to ADDRESS in another, and
 * prints lines of "FIGURE MEAN P95". KIND is delay, rate or loss. For scripts/measure/compare-netem.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

enum { COUNT_MAX = 60000, PAYLOAD = 1472, FRAME = 1514, RATE_GROUP = 20, LOSS_GROUP = 200 };
/* Times in ms; 0 for a datagram that did not arrive. */
static double sent[COUNT_MAX], arrived[COUNT_MAX], samples[COUNT_MAX];
static int sample_count;

static double ms_of(const struct timeval *time) { return time->tv_sec * 1e3 + time->tv_usec / 1e3; }
static int ascending(const void *a, const void *b) { return (*(double *)a > *(double *)b) - (*(double *)a < *(double *)b); }

static int socket_in(const char *namespace) {
  if (setns(open(namespace, O_RDONLY), CLONE_NEWNET) != 0) err(1, "%s", namespace);
  return socket(AF_INET, SOCK_DGRAM, 0);
}

/* The kernel stamps each arrival, so it does not matter when this reads it. */
static int receive(int fd) {
  for (int count = 0;; count++) {
    unsigned number;
    struct cmsghdr control[4];
    struct iovec part = {&number, sizeof number};
    struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof control};
    if (recvmsg(fd, &message, MSG_DONTWAIT) < 0) return count;
    if (number < COUNT_MAX) arrived[number] = ms_of((struct timeval *)CMSG_DATA(control));
  }
}

static void report(const char *figure) {
  double sum = 0;
  if (sample_count == 0) errx(1, "no sample of %s", figure);
  for (int i = 0; i < sample_count; i++) sum += samples[i];
  qsort(samples, sample_count, sizeof *samples, ascending);
  printf("%s %.2f %.2f\n", figure, sum / sample_count, samples[sample_count * 95 / 100]);
  sample_count = 0;
}

static void report_loss(int count) {
  for (int i = 0; i < count; i++) samples[i / LOSS_GROUP] += arrived[i] ? 0 : 100.0 / LOSS_GROUP;
  sample_count = count / LOSS_GROUP;
  report("%_lost");
  for (int i = 0, run = 0; i < count; i++) {
    if (arrived[i] && run > 0) samples[sample_count++] = run;
    run = arrived[i] ? 0 : run + 1;
  }
  report("lost_in_a_row");
}

int main(int argc, char **argv) {
  if (argc != 5) errx(2, "usage: link-probe FROM TO ADDRESS KIND");
  int is_rate = strcmp(argv[4], "rate") == 0, is_loss = strcmp(argv[4], "loss") == 0;
  int from = socket_in(argv[1]), to = socket_in(argv[2]), room = 1 << 24, count = is_loss ? COUNT_MAX : 500;
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(9), .sin_addr = {inet_addr(argv[3])}};
  setsockopt(from, SOL_SOCKET, SO_SNDBUFFORCE, &room, sizeof room);
  setsockopt(to, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof room);
  setsockopt(to, SOL_SOCKET, SO_TIMESTAMP, &room, sizeof room);
  if (bind(to, &address, sizeof address) != 0 || connect(from, &address, sizeof address) != 0) err(1, "%s", argv[3]);
  /* Datagrams that do not count, until ARP has its answer. */
  int payload[PAYLOAD / sizeof(int)] = {COUNT_MAX};
  for (int left = 200; left > 0 && receive(to) == 0; left--, usleep(50000)) send(from, payload, 4, 0);
  for (int i = 0; i < count; i++) {
    struct timeval now;
    gettimeofday(&now, NULL);
    sent[i] = ms_of(&now);
    payload[0] = i;
    send(from, payload, is_rate ? PAYLOAD : 64, 0);
    if (is_rate || (is_loss && i % 50 != 0)) continue;
    usleep(3000);
    receive(to);
  }
  do usleep(500000);
  while (receive(to) > 0);
  if (is_loss) return report_loss(count), 0;
  for (int i = RATE_GROUP; i < count; i++) {
    if (!arrived[i]) errx(1, "datagram %d was lost", i);
    samples[sample_count++] = is_rate ? RATE_GROUP * FRAME * 8e-3 / (arrived[i] - arrived[i - RATE_GROUP]) : arrived[i] - sent[i];
  }
  report(is_rate ? "Mbit/s" : "ms");
}
