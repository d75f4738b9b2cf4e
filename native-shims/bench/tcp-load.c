// Loads a TCP service through the kernel's own sockets, or is one.
//
//   tcp-load send     ADDRESS PORT [options]   writes as fast as it can (far side: discard)
//   tcp-load receive  ADDRESS PORT [options]   reads as fast as it can (far side: chargen)
//   tcp-load pingpong ADDRESS PORT [options]   one byte at a time; how long each round trip took (far side: echo)
//   tcp-load churn    ADDRESS PORT [options]   opens and closes connections, several at a time (far side: discard)
//   tcp-load pipeline ADDRESS PORT [options]   on many connections: writes, and writes again once all has come back (far side: echo)
//   tcp-load hold     ADDRESS PORT [options]   opens many connections and has each echo one byte at SIGUSR1 (far side: echo)
//   tcp-load sink|source|echo|digest ADDRESS PORT   the far side on the kernel's sockets, a thread for each connection; "digest" reads
//                                                   to the end and answers with 16 hexadecimal digits, see digest_one
//
// --bytes of each write, --connections at a time, --source the first of the addresses to come from, one for each
// 25,000 connections. With --whole, "receive" is woken only for a whole buffer. --streams: "send" or "receive" on so many
// connections, with one rate for all. With --wait, "source" sends only after it has received a byte, and "pipeline" says
// {"ready":true} when its connections are open, and measures at each SIGUSR1.
#include "peer.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <linux/sockios.h>
#include <sys/socket.h>

#define WRITE_BYTES (256 << 10)
#define BUFFER_OFFSET 2048
#define SAMPLES_MAX (4u << 20)
#define STREAMS_MAX 64
#define PER_SOURCE 25000
#define EVENTS 256
// Fewer than fit in the queue of a device (500 packets) and in the backlog of a listener (511).
#define UNDER_WAY_MAX 128
#define PATIENCE_MS 10000
// Longest wait of "pipeline --wait" for its signal.
#define WAIT_SECONDS 120

struct options {
  const char *mode, *address, *port, *source;
  double seconds, warmup;
  size_t bytes;
  unsigned connections, streams;
  bool whole, wait;
};

_Noreturn static void usage(void) {
  fprintf(stderr, "usage: tcp-load send|receive|pingpong|churn|pipeline|hold|sink|source|echo|digest ADDRESS PORT [--seconds S] [--warmup S] "
                  "[--bytes N] [--connections N] [--source ADDRESS] [--whole] [--wait] [--streams N]\n");
  exit(2);
}

static struct addrinfo *resolve(const char *address, const char *port) {
  struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV}, *to;
  if (getaddrinfo(address, port, &hints, &to) == 0) return to;
  fprintf(stderr, "%s port %s is no address\n", address, port);
  exit(2);
}

static void set_int(int fd, int level, int name, int value) { setsockopt(fd, level, name, &value, sizeof value); }

// After a reset, the kernel keeps nothing of a connection.
static void reset_on_close(int fd) {
  struct linger now = {1, 0};
  setsockopt(fd, SOL_SOCKET, SO_LINGER, &now, sizeof now);
}

static void hard_close(int fd) {
  reset_on_close(fd);
  close(fd);
}

static int dial(const struct addrinfo *to) {
  for (double end = now_seconds() + 5; !stopped;) {
    int fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) fail("socket");
    if (connect(fd, to->ai_addr, to->ai_addrlen) == 0) {
      set_int(fd, IPPROTO_TCP, TCP_NODELAY, 1);
      return fd;
    }
    if (now_seconds() > end) fail("connect");
    close(fd);
    usleep(20000);
  }
  exit(1);
}

// Begins in the middle of a page. AMD's "rep movsb" is several times slower if the target lies a few bytes further into its page
// than the source, and the kernel's send buffer can slip by so much from a page's start.
static void *memory_for(size_t bytes) {
  char *memory = aligned_alloc(4096, (BUFFER_OFFSET + bytes + 4095) & ~(size_t)4095);
  if (memory == NULL) fail("memory");
  return memset(memory + BUFFER_OFFSET, 'x', bytes);
}

static int64_t unsent(int fd) {
  int bytes = 0;
  ioctl(fd, SIOCOUTQ, &bytes);
  return bytes;
}

// ---- send, receive

static int starved(const struct options *o) {
  printf("{\"mode\":\"%s\",\"bytes\":null,\"seconds\":null,\"gbitPerSecond\":null,\"cpu\":null,\"calls\":null}\n", o->mode);
  return 0;
}

static int ended_early(void) {
  printf("{\"error\":\"a connection ended during the measurement\"}\n");
  return 1;
}

static int bulk(const struct options *o) {
  bool sending = strcmp(o->mode, "send") == 0;
  struct addrinfo *to = resolve(o->address, o->port);
  char *buffer = memory_for(o->bytes);
  int fd = dial(to);
  if (o->whole) set_int(fd, SOL_SOCKET, SO_RCVLOWAT, (int)o->bytes);
  double begin = now_seconds() + o->warmup, start = 0, t = 0, cpu = 0;
  int64_t bytes = 0, before = 0, calls = 0;
  while (!stopped) {
    ssize_t n = sending ? write(fd, buffer, o->bytes) : read(fd, buffer, o->bytes);
    t = now_seconds();
    if (n <= 0 && start > 0 && !stopped) return ended_early();
    if (n <= 0) break;
    if (start > 0) bytes += n, calls++;
    else if (t >= begin) {
      start = t;
      cpu = cpu_seconds();
      before = sending ? unsent(fd) : 0;
    }
    // On a busy machine the time may be over before the peer has taken a byte.
    if (start > 0 && t - start >= o->seconds && (!sending || bytes + before > unsent(fd))) break;
  }
  if (stopped && (sending ? bytes + before - unsent(fd) : bytes) <= 0) {
    hard_close(fd);
    return starved(o);
  }
  if (start == 0) {
    printf("{\"error\":\"the connection ended before the measurement began\"}\n");
    return 1;
  }
  struct tcp_info info = {0};
  socklen_t size = sizeof info;
  getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size);
  if (sending) bytes += before - unsent(fd);
  printf("{\"mode\":\"%s\",\"bytes\":%lld,\"seconds\":%.3f,\"gbitPerSecond\":%.3f,\"cpu\":%.3f,\"calls\":%lld,\"retransmits\":%u,\"rttUs\":%u}\n",
         o->mode, (long long)bytes, t - start, (double)bytes * 8e-9 / (t - start), (cpu_seconds() - cpu) / (t - start), (long long)calls,
         info.tcpi_total_retrans, info.tcpi_rtt);
  hard_close(fd);
  return 0;
}

static struct stream {
  int fd;
  bool sending;
  size_t size;
  _Atomic int64_t bytes, calls;
  _Atomic bool ended;
} streams[STREAMS_MAX];

static void *run_stream(void *argument) {
  struct stream *s = argument;
  char *buffer = memory_for(s->size);
  for (ssize_t n; (n = s->sending ? write(s->fd, buffer, s->size) : read(s->fd, buffer, s->size)) > 0; s->calls++) s->bytes += n;
  s->ended = true;
  return NULL;
}

struct total {
  double at;
  int64_t bytes, calls;
  bool ended;
};

static struct total total_after(double seconds, unsigned count) {
  for (double end = now_seconds() + seconds, left = seconds; left > 0 && !stopped; left = end - now_seconds())
    usleep((useconds_t)((left < 0.1 ? left : 0.1) * 1e6));
  struct total total = {0};
  for (struct stream *s = streams; s < streams + count; s++) {
    total.bytes += s->bytes - unsent(s->fd);
    total.calls += s->calls;
    total.ended |= s->ended;
  }
  total.at = now_seconds();
  return total;
}

// All streams are counted over one span. With a span for each, one that stalls would be timed later, with the path to itself.
static int several(const struct options *o) {
  struct addrinfo *to = resolve(o->address, o->port);
  for (struct stream *s = streams; s < streams + o->streams; s++) {
    s->fd = dial(to);
    s->sending = strcmp(o->mode, "send") == 0;
    s->size = o->bytes;
    reset_on_close(s->fd);
    if (o->whole) set_int(s->fd, SOL_SOCKET, SO_RCVLOWAT, (int)o->bytes);
  }
  for (unsigned i = 0; i < o->streams; i++) {
    pthread_t thread;
    if ((errno = pthread_create(&thread, NULL, run_stream, &streams[i]))) fail("pthread_create");
  }
  struct total first = total_after(o->warmup, o->streams), last;
  do last = total_after(o->seconds, o->streams);
  while (last.bytes <= first.bytes && !last.ended && !stopped);
  if (last.ended && !stopped) return ended_early();
  int64_t bytes = last.bytes - first.bytes;
  if (bytes <= 0) return starved(o);
  printf("{\"mode\":\"%s\",\"bytes\":%lld,\"seconds\":%.3f,\"gbitPerSecond\":%.3f,\"calls\":%lld}\n", o->mode, (long long)bytes,
         last.at - first.at, (double)bytes * 8e-9 / (last.at - first.at), (long long)(last.calls - first.calls));
  return 0;
}

// ---- ping-pong

static int compare(const void *a, const void *b) {
  float x = *(const float *)a, y = *(const float *)b;
  return (x > y) - (x < y);
}

static int pingpong(const struct options *o) {
  int fd = dial(resolve(o->address, o->port));
  float *samples = malloc(SAMPLES_MAX * sizeof *samples);
  if (samples == NULL) fail("memory");
  size_t count = 0;
  char byte = 'x';
  double begin = now_seconds() + o->warmup, end = begin + o->seconds, cpu = 0;
  // On a busy machine one trip may outlast the warm-up and the measurement.
  for (double t = 0; (t < end || count == 0) && !stopped;) {
    double sent = now_seconds();
    if (write(fd, &byte, 1) != 1 || read(fd, &byte, 1) != 1) {
      if (count > 0 && !stopped) return ended_early();
      break;
    }
    t = now_seconds();
    if (sent >= begin && count < SAMPLES_MAX) {
      if (count == 0) cpu = cpu_seconds();
      samples[count++] = (float)((t - sent) * 1e6);
    }
  }
  hard_close(fd);
  if (count == 0 && stopped) {
    printf("{\"mode\":\"pingpong\",\"count\":0,\"perSecond\":null,\"p50Us\":null,\"p99Us\":null,\"p999Us\":null,\"cpu\":null}\n");
    return 0;
  }
  if (count == 0) {
    printf("{\"error\":\"nothing came back\"}\n");
    return 1;
  }
  qsort(samples, count, sizeof *samples, compare);
  printf("{\"mode\":\"pingpong\",\"count\":%zu,\"perSecond\":%.0f,\"p50Us\":%.2f,\"p99Us\":%.2f,\"p999Us\":%.2f,\"cpu\":%.2f}\n", count,
         (double)count / o->seconds, samples[count / 2], samples[count * 99 / 100], samples[count * 999 / 1000], (cpu_seconds() - cpu) / o->seconds);
  return 0;
}

// ---- many connections

static void allow_descriptors(unsigned count) {
  struct rlimit limit = {count + 64, count + 64};
  if (setrlimit(RLIMIT_NOFILE, &limit)) fail("RLIMIT_NOFILE");
}

// A non-blocking connection that is under way; -1 if the kernel refuses for now.
static int begin_dial(const struct options *o, const struct addrinfo *to, unsigned number) {
  int fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return -1;
  set_int(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  if (o->source != NULL && to->ai_family == AF_INET) {
    struct sockaddr_in from = {.sin_family = AF_INET};
    inet_pton(AF_INET, o->source, &from.sin_addr);
    from.sin_addr.s_addr = htonl(ntohl(from.sin_addr.s_addr) + number / PER_SOURCE);
    set_int(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1);
    if (bind(fd, (struct sockaddr *)&from, sizeof from)) fail("bind");
  }
  if (connect(fd, to->ai_addr, to->ai_addrlen) == 0 || errno == EINPROGRESS) return fd;
  close(fd);
  return -1;
}

static void watch(int poller, int fd, uint32_t events, uint64_t data, int operation) {
  struct epoll_event event = {.events = events, .data.u64 = data};
  if (epoll_ctl(poller, operation, fd, &event)) fail("epoll_ctl");
}

// Connects, closes at once in order, and waits for the other side's end before the next one begins in its place.
static int churn(const struct options *o) {
  struct addrinfo *to = resolve(o->address, o->port);
  int poller = epoll_create1(EPOLL_CLOEXEC);
  allow_descriptors(o->connections + 64);
  for (unsigned i = 0; i < o->connections; i++) {
    int fd = begin_dial(o, to, 0);
    if (fd >= 0) watch(poller, fd, EPOLLOUT, (uint64_t)fd << 1, EPOLL_CTL_ADD);
  }
  uint64_t done = 0, failed = 0;
  double begin = now_seconds() + o->warmup, end = begin + o->seconds, cpu = cpu_seconds();
  struct epoll_event events[EVENTS];
  for (double t = now_seconds(); (t < end || done + failed == 0) && !stopped; t = now_seconds()) {
    int ready = epoll_wait(poller, events, EVENTS, 100);
    for (int i = 0; i < ready; i++) {
      int fd = (int)(events[i].data.u64 >> 1);
      bool closing = events[i].data.u64 & 1;
      if (!closing && (events[i].events & (EPOLLERR | EPOLLHUP)) == 0) {
        shutdown(fd, SHUT_WR);
        watch(poller, fd, EPOLLIN, (uint64_t)fd << 1 | 1, EPOLL_CTL_MOD);
        continue;
      }
      char byte;
      if (closing && read(fd, &byte, 1) == 0) done += t >= begin;
      else failed++;
      close(fd);
      fd = begin_dial(o, to, 0);
      if (fd >= 0) watch(poller, fd, EPOLLOUT, (uint64_t)fd << 1, EPOLL_CTL_ADD);
      else failed++;
    }
  }
  printf("{\"mode\":\"churn\",\"connections\":%llu,\"perSecond\":%.0f,\"failed\":%llu,\"cpu\":%.2f}\n", (unsigned long long)done,
         (double)done / (now_seconds() - begin), (unsigned long long)failed, (cpu_seconds() - cpu) / (o->seconds + o->warmup));
  return 0;
}

// Blocks SIGUSR1 first, because the reader of the line may send it at once.
static sigset_t say_ready(void) {
  sigset_t asked;
  sigemptyset(&asked);
  sigaddset(&asked, SIGUSR1);
  sigprocmask(SIG_BLOCK, &asked, NULL);
  printf("{\"ready\":true}\n");
  return asked;
}

// Flushes the output, and waits for the signal. False if the program is stopped first.
static bool is_asked(const sigset_t *asked) {
  fflush(stdout);
  for (struct timespec second = {1, 0}; !stopped;)
    if (sigtimedwait(asked, NULL, &second) == SIGUSR1) return true;
  return false;
}

static void write_all(int fd, const char *data, size_t bytes) {
  if (write(fd, data, bytes) != (ssize_t)bytes) fail("write");
}

// Counts from the first write to the last answer, so that all work of the far side lies within the measured time.
static double pipeline_for(const struct options *o, int poller, const int *fds, size_t *due, char *data, double seconds) {
  double begin = now_seconds(), end = begin + seconds;
  uint64_t bytes = 0;
  for (unsigned i = 0; i < o->connections; i++) write_all(fds[i], data, due[i] = o->bytes);
  struct epoll_event events[EVENTS];
  for (unsigned waiting = o->connections; waiting > 0;) {
    int ready = epoll_wait(poller, events, EVENTS, 100);
    if (stopped) fail("waiting for answers");
    for (int i = 0; i < ready; i++) {
      uint64_t at = events[i].data.u64;
      ssize_t got = read(fds[at], data, due[at]);
      if (got <= 0) fail("read");
      bytes += (uint64_t)got;
      if ((due[at] -= (size_t)got) > 0) continue;
      if (now_seconds() < end) write_all(fds[at], data, due[at] = o->bytes);
      else waiting--;
    }
  }
  return (double)bytes / (now_seconds() - begin);
}

static void report_pipeline(const struct options *o, int poller, const int *fds, size_t *due, char *data) {
  if (o->warmup > 0) pipeline_for(o, poller, fds, due, data, o->warmup);
  double cpu = cpu_seconds(), rate = pipeline_for(o, poller, fds, due, data, o->seconds);
  printf("{\"mode\":\"pipeline\",\"bytesPerSecond\":%.0f,\"cpu\":%.3f}\n", rate, (cpu_seconds() - cpu) / o->seconds);
}

static int pipeline(const struct options *o) {
  struct addrinfo *to = resolve(o->address, o->port);
  int poller = epoll_create1(EPOLL_CLOEXEC), *fds = calloc(o->connections, sizeof *fds);
  size_t *due = calloc(o->connections, sizeof *due);
  if (fds == NULL || due == NULL) fail("memory");
  char *data = memory_for(o->bytes);
  allow_descriptors(o->connections + 64);
  for (unsigned i = 0; i < o->connections; i++) watch(poller, fds[i] = dial(to), EPOLLIN, i, EPOLL_CTL_ADD);
  if (!o->wait) {
    report_pipeline(o, poller, fds, due, data);
    return 0;
  }
  alarm(WAIT_SECONDS);
  for (sigset_t asked = say_ready(); is_asked(&asked); alarm(WAIT_SECONDS)) {
    bound_life(o->seconds + o->warmup);
    report_pipeline(o, poller, fds, due, data);
  }
  return 0;
}

struct held {
  int fd;
  double asked_at;
};

struct hold {
  const struct options *options;
  struct addrinfo *to;
  struct held *held;
  int poller;
  unsigned open, echoes;
  double worst;
};

static void lose(struct held *each) {
  close(each->fd);
  each->fd = -1;
}

static bool begin_open(struct hold *h, unsigned i) {
  h->held[i].fd = begin_dial(h->options, h->to, i);
  if (h->held[i].fd < 0) fail("connect");
  watch(h->poller, h->held[i].fd, EPOLLOUT | EPOLLONESHOT, i, EPOLL_CTL_ADD);
  return true;
}

static void end_open(struct hold *h, struct held *each, uint32_t events) {
  if (events & (EPOLLERR | EPOLLHUP)) lose(each);
  else h->open++;
}

static bool begin_echo(struct hold *h, unsigned i) {
  struct held *each = &h->held[i];
  if (each->fd < 0) return false;
  watch(h->poller, each->fd, EPOLLIN | EPOLLONESHOT, i, EPOLL_CTL_MOD);
  each->asked_at = now_seconds();
  // A connection that has failed is readable at once.
  send(each->fd, "x", 1, MSG_NOSIGNAL);
  return true;
}

static void end_echo(struct hold *h, struct held *each, uint32_t events) {
  (void)events;
  char byte;
  if (read(each->fd, &byte, 1) != 1 || byte != 'x') {
    h->open--;
    lose(each);
    return;
  }
  h->echoes++;
  double took = now_seconds() - each->asked_at;
  if (took > h->worst) h->worst = took;
}

// Takes each connection through one step, UNDER_WAY_MAX at a time. Gives up after PATIENCE_MS without an event.
static void for_each_held(struct hold *h, bool (*begin)(struct hold *, unsigned), void (*end)(struct hold *, struct held *, uint32_t)) {
  struct epoll_event events[EVENTS];
  for (unsigned next = 0, under_way = 0; !stopped;) {
    while (next < h->options->connections && under_way < UNDER_WAY_MAX) under_way += begin(h, next++);
    int ready = under_way == 0 ? 0 : epoll_wait(h->poller, events, EVENTS, PATIENCE_MS);
    if (ready == 0) return;
    for (int i = 0; i < ready; i++, under_way--) end(h, &h->held[events[i].data.u64], events[i].events);
  }
}

// Says {"ready":true} when all are open. At each SIGUSR1 it has every one echo a byte, and reports. Resets them at its end.
static int hold(const struct options *o) {
  struct hold h = {.options = o, .to = resolve(o->address, o->port), .held = calloc(o->connections, sizeof *h.held), .poller = epoll_create1(EPOLL_CLOEXEC)};
  if (h.held == NULL) fail("memory");
  for (unsigned i = 0; i < o->connections; i++) h.held[i].fd = -1;
  allow_descriptors(o->connections + 64);
  for_each_held(&h, begin_open, end_open);
  for (sigset_t asked = say_ready(); is_asked(&asked);) {
    h.echoes = 0;
    for_each_held(&h, begin_echo, end_echo);
    printf("{\"mode\":\"hold\",\"open\":%u,\"echoes\":%u,\"worstMs\":%.2f}\n", h.open, h.echoes, h.worst * 1e3);
  }
  for (unsigned i = 0; i < o->connections; i++)
    if (h.held[i].fd >= 0) hard_close(h.held[i].fd);
  return 0;
}

// ---- the far side

static const struct options *serving;

// FNV-1a and a polynomial of 31, each of 32 bits, over every byte in order: src/tools/bench/end/pattern.ts has the same.
static void digest_one(int fd, char *buffer) {
  uint32_t fnv = 0x811c9dc5, polynomial = 0;
  for (ssize_t n; (n = read(fd, buffer, serving->bytes)) > 0;)
    for (ssize_t i = 0; i < n; i++) {
      fnv = (fnv ^ (uint8_t)buffer[i]) * 0x01000193u;
      polynomial = polynomial * 31 + (uint8_t)buffer[i];
    }
  int length = snprintf(buffer, serving->bytes, "%08x%08x", fnv, polynomial);
  send(fd, buffer, (size_t)length, MSG_NOSIGNAL);
}

static void *serve_one(void *argument) {
  int fd = (int)(intptr_t)argument;
  char *buffer = memory_for(serving->bytes);
  bool digests = strcmp(serving->mode, "digest") == 0;
  if (digests) digest_one(fd, buffer);
  for (ssize_t n = digests ? 0 : serving->wait ? read(fd, buffer, 1) : 1; n > 0;) {
    if (strcmp(serving->mode, "source") == 0) {
      n = send(fd, buffer, serving->bytes, MSG_NOSIGNAL);
      continue;
    }
    n = read(fd, buffer, serving->bytes);
    if (n > 0 && strcmp(serving->mode, "echo") == 0) n = send(fd, buffer, (size_t)n, MSG_NOSIGNAL);
  }
  close(fd);
  free(buffer - BUFFER_OFFSET);
  return NULL;
}

static int serve(const struct options *o) {
  serving = o;
  struct addrinfo *at = resolve(o->address, o->port);
  int fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  set_int(fd, SOL_SOCKET, SO_REUSEADDR, 1);
  if (bind(fd, at->ai_addr, at->ai_addrlen) || listen(fd, 1024)) fail("listen");
  printf("{\"ready\":true}\n");
  fflush(stdout);
  while (!stopped) {
    int one = accept4(fd, NULL, NULL, SOCK_CLOEXEC);
    if (one < 0) continue;
    set_int(one, IPPROTO_TCP, TCP_NODELAY, 1);
    pthread_t thread;
    if (pthread_create(&thread, NULL, serve_one, (void *)(intptr_t)one) == 0) pthread_detach(thread);
    else close(one);
  }
  return 0;
}

int main(int argc, char **argv) {
  static const struct option names[] = {{"seconds", 1, NULL, 's'},     {"warmup", 1, NULL, 'w'},   {"bytes", 1, NULL, 'b'},
                                        {"connections", 1, NULL, 'c'}, {"source", 1, NULL, 'a'},   {"whole", 0, NULL, 'o'},
                                        {"streams", 1, NULL, 'n'},     {"wait", 0, NULL, 't'},     {NULL, 0, NULL, 0}};
  struct options o = {.seconds = 3, .warmup = 0.5, .bytes = WRITE_BYTES, .connections = 64};
  for (int name; (name = getopt_long(argc, argv, "", names, NULL)) != -1;) {
    if (name == 's') o.seconds = number_argument("--seconds", optarg, 0.01, 86400);
    else if (name == 'w') o.warmup = number_argument("--warmup", optarg, 0, 3600);
    else if (name == 'b') o.bytes = (size_t)number_argument("--bytes", optarg, 1, 64 << 20);
    else if (name == 'c') o.connections = (unsigned)number_argument("--connections", optarg, 1, 1e6);
    else if (name == 'n') o.streams = (unsigned)number_argument("--streams", optarg, 1, STREAMS_MAX);
    else if (name == 'a') o.source = optarg;
    else if (name == 'o') o.whole = true;
    else if (name == 't') o.wait = true;
    else usage();
  }
  if (argc - optind != 3) usage();
  o.mode = argv[optind];
  o.address = argv[optind + 1];
  o.port = argv[optind + 2];
  bound_life(o.seconds + o.warmup);
  signal(SIGPIPE, SIG_IGN);
  if (strcmp(o.mode, "send") == 0 || strcmp(o.mode, "receive") == 0) return o.streams > 1 ? several(&o) : bulk(&o);
  if (strcmp(o.mode, "pingpong") == 0) return pingpong(&o);
  if (strcmp(o.mode, "churn") == 0) return churn(&o);
  if (strcmp(o.mode, "pipeline") == 0) return pipeline(&o);
  if (strcmp(o.mode, "hold") == 0) return hold(&o);
  if (strcmp(o.mode, "sink") == 0 || strcmp(o.mode, "source") == 0 || strcmp(o.mode, "echo") == 0 || strcmp(o.mode, "digest") == 0)
    return serve(&o);
  usage();
}
