// The workloads of "putnext bench copies" on the kernel's sockets, and their other end.
// src/tools/bench/end/work-data.ts describes the file and the protocol.
//
//   copy-work serve            FILE ADDRESS SOURCE_PORT SINK_PORT [--seconds S]
//   copy-work file|relay|parse FILE ADDRESS SOURCE_PORT SINK_PORT [--seconds S] [--warmup S] [--connections N] [--way WAY]
//
// WAY is plain (read and write), sendfile (splice for a relay), zerocopy (MSG_ZEROCOPY) or uring (io_uring's SEND_ZC).
#include "copy-send.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/sendfile.h>

#define FILE_BYTES (4u << 20)
#define PIECE_BYTES (128u << 10)
#define CHUNK_BYTES (64u << 10)
#define PIECES_AHEAD 16u
#define HEADER_BYTES 4
#define CONNECTIONS_MAX 256
#define EVENTS 256
#define PAUSE_US 100

enum work { SERVE, SEND_FILE, RELAY, PARSE };
enum way { PLAIN, SENDFILE, ZEROCOPY, URING };

static enum work work;
static enum way way;
static int file, poller, pipe_ends[2];
static const uint8_t *expected;
static _Alignas(4096) uint8_t buffer[PIECE_BYTES];

static size_t least(uint64_t a, uint64_t b) { return a < b ? a : b; }

static void watch(int fd, uint32_t events, epoll_data_t data) {
  if (epoll_ctl(poller, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = events, .data = data})) fail("epoll_ctl");
}

static int open_socket(const char *address, const char *port) {
  struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons((uint16_t)number_argument("a port", port, 1, 65535))};
  if (inet_pton(AF_INET, address, &at.sin_addr) != 1) refuse("the address must be of IPv4");
  int fd = socket(AF_INET, SOCK_STREAM, 0);
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
  // Ends with a reset, so that thousands of connections leave no TIME_WAIT.
  setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
  if (work != SERVE) {
    if (connect(fd, (struct sockaddr *)&at, sizeof at)) fail("connect");
  } else if (bind(fd, (struct sockaddr *)&at, sizeof at) || listen(fd, 1024)) fail("listen");
  return fd;
}

// ---- the other end

struct client {
  int fd;
  bool is_listener, is_source, is_wrong;
  uint64_t bytes, wanted;
};

// Both return whether the connection goes on.
static bool serve_source(struct client *c) {
  ssize_t n = read(c->fd, buffer, sizeof buffer);
  if (n == 0 || (n < 0 && errno != EAGAIN)) return false;
  if (n > 0) c->wanted += (uint64_t)n * PIECE_BYTES;
  for (; c->bytes < c->wanted; c->bytes += (uint64_t)n) {
    size_t at = c->bytes % FILE_BYTES;
    n = sendfile(c->fd, file, &(off_t){(off_t)at}, least(c->wanted - c->bytes, FILE_BYTES - at));
    if (n <= 0) return n < 0 && errno == EAGAIN;
  }
  return true;
}

static bool serve_sink(struct client *c) {
  ssize_t n = read(c->fd, buffer, PIECE_BYTES - c->bytes % PIECE_BYTES);
  if (n <= 0) return n < 0 && errno == EAGAIN;
  c->is_wrong |= memcmp(buffer, expected + c->bytes % FILE_BYTES, (size_t)n) != 0;
  c->bytes += (uint64_t)n;
  return c->bytes % PIECE_BYTES != 0 || write(c->fd, &c->is_wrong, 1) == 1;
}

static void add_client(struct client given) {
  struct client *c = malloc(sizeof *c);
  if (c == NULL || given.fd < 0) fail("accept");
  *c = given;
  watch(c->fd, c->is_source && !c->is_listener ? EPOLLIN | EPOLLOUT | EPOLLET : EPOLLIN, (epoll_data_t){.ptr = c});
}

static int serve(char **place) {
  add_client((struct client){.fd = open_socket(place[0], place[1]), .is_listener = true, .is_source = true});
  add_client((struct client){.fd = open_socket(place[0], place[2]), .is_listener = true});
  printf("{\"ready\":true}\n");
  fflush(stdout);
  for (struct epoll_event events[EVENTS]; !stopped;) {
    for (int i = 0, ready = epoll_wait(poller, events, EVENTS, 1000); i < ready; i++) {
      struct client *c = events[i].data.ptr;
      if (c->is_listener) add_client((struct client){.fd = accept4(c->fd, NULL, NULL, SOCK_NONBLOCK), .is_source = c->is_source});
      else if (!(c->is_source ? serve_source(c) : serve_sink(c))) {
        close(c->fd);
        free(c);
      }
    }
  }
  return 0;
}

// ---- the measured program

static struct flow {
  int source, sink;
  uint64_t bytes;
  // Memory for all pieces under way, if the kernel borrows it. A part is reused only after the sink has confirmed it.
  uint8_t *lent;
  uint32_t header, header_bytes, skip;
} flows[CONNECTIONS_MAX];

static unsigned connections = 1, ahead;
static uint64_t copied_bytes;
static bool is_checking;

static void await_notifications(void) {
  if (stopped) refuse("the kernel does not complete its sends; ulimit -l may be too low");
  usleep(PAUSE_US);
  if (way == URING) uring_enter(0, 0);
  else
    for (unsigned i = 0; i < connections; i++) zerocopy_reap(flows[i].sink);
}

static void send_all(const struct flow *f, const uint8_t *data, size_t bytes) {
  for (size_t done = 0; done < bytes;) {
    ssize_t n = way == SENDFILE   ? splice(pipe_ends[0], NULL, f->sink, NULL, bytes - done, 0)
                : way == ZEROCOPY ? zerocopy_send(f->sink, data + done, bytes - done)
                : way == URING    ? uring_send(f->sink, data + done, bytes - done)
                                  : write(f->sink, data + done, bytes - done);
    if (n > 0) done += (size_t)n;
    else if (errno == ENOBUFS || errno == ENOMEM) await_notifications();
    else fail("send");
  }
  if (way == PLAIN) copied_bytes += bytes;
}

static void parse(struct flow *f, size_t bytes) {
  if (is_checking && memcmp(buffer, expected + f->bytes % FILE_BYTES, bytes)) refuse("other bytes arrived than were sent");
  size_t at = f->skip;
  while (at < bytes) {
    f->header = f->header << 8 | buffer[at++];
    if (++f->header_bytes < HEADER_BYTES) continue;
    if ((uint16_t)f->header != (uint16_t)(f->bytes + at)) refuse("other bytes arrived than were sent");
    f->header_bytes = 0;
    at += f->header >> 16;
  }
  f->skip = (uint32_t)(at - bytes);
}

// Moves up to one chunk. Returns whether that ended a piece.
static bool move(struct flow *f) {
  size_t most = least(CHUNK_BYTES, PIECE_BYTES - f->bytes % PIECE_BYTES);
  off_t at = (off_t)(f->bytes % FILE_BYTES);
  uint8_t *data = f->lent == NULL ? buffer : f->lent + f->bytes % (ahead * PIECE_BYTES);
  ssize_t n;
  if (way == SENDFILE) n = work == RELAY ? splice(f->source, NULL, pipe_ends[1], NULL, most, 0) : sendfile(f->sink, file, &at, most);
  else n = work == SEND_FILE ? pread(file, data, most, at) : read(f->source, data, most);
  if (n <= 0) fail(way == SENDFILE ? "sendfile or splice" : "read");
  if (way != SENDFILE) copied_bytes += (uint64_t)n;
  if (work == PARSE) parse(f, (size_t)n);
  else if (way != SENDFILE || work == RELAY) send_all(f, data, (size_t)n);
  f->bytes += (uint64_t)n;
  return f->bytes % PIECE_BYTES == 0;
}

static void begin_piece(struct flow *f) {
  if (work == SEND_FILE)
    while (!move(f)) continue;
  else if (write(f->source, "", 1) != 1) fail("write");
}

// Returns the number of pieces that the event completes.
static unsigned handle(struct flow *f, bool is_source, uint32_t events) {
  if (is_source) return move(f) && work == PARSE;
  if (events & EPOLLERR) zerocopy_reap(f->sink);
  if ((events & EPOLLIN) == 0) return 0;
  uint8_t answers[PIECES_AHEAD];
  ssize_t n = read(f->sink, answers, sizeof answers);
  if (n <= 0) fail("reading the sink's answer");
  if (answers[n - 1] != 0) refuse("other bytes arrived than were sent");
  return (unsigned)n;
}

// Returns the bytes delivered, once no piece is under way.
static double run_for(double seconds) {
  double end = now_seconds() + seconds;
  uint64_t begun = 0, done = 0;
  for (; begun < connections * ahead; begun++) begin_piece(&flows[begun % connections]);
  for (struct epoll_event events[EVENTS]; done < begun;) {
    if (stopped) refuse("the transfer stalls");
    for (int i = 0, ready = epoll_wait(poller, events, EVENTS, 1000); i < ready; i++) {
      struct flow *f = &flows[events[i].data.u32 / 2];
      unsigned pieces = handle(f, events[i].data.u32 % 2, events[i].events);
      done += pieces;
      for (; pieces > 0 && now_seconds() < end; pieces--, begun++) begin_piece(f);
    }
  }
  return (double)done * PIECE_BYTES;
}

static int measure(char **place, double seconds, double warmup) {
  ahead = (PIECES_AHEAD + connections - 1) / connections;
  if (way == URING) uring_open();
  if (pipe(pipe_ends)) fail("pipe");
  for (unsigned i = 0; i < connections; i++) {
    struct flow *f = &flows[i];
    if (work != SEND_FILE) watch(f->source = open_socket(place[0], place[1]), EPOLLIN, (epoll_data_t){.u32 = 2 * i + 1});
    if (work != PARSE) watch(f->sink = open_socket(place[0], place[2]), EPOLLIN, (epoll_data_t){.u32 = 2 * i});
    if (way == ZEROCOPY) zerocopy_open(f->sink);
    if (way >= ZEROCOPY && (f->lent = aligned_alloc(4096, ahead * PIECE_BYTES)) == NULL) fail("memory");
  }
  is_checking = true;
  run_for(0);
  is_checking = false;
  run_for(warmup);
  copied_bytes = 0;
  double start = now_seconds(), cpu = cpu_seconds(), bytes = run_for(seconds);
  seconds = now_seconds() - start;
  cpu = cpu_seconds() - cpu;
  while (sends.notified < sends.made) await_notifications();
  double share = sends.notified == 0 ? 0 : (double)sends.copied / (double)sends.notified;
  printf("{\"gbitPerSecond\":%.6g,\"cpuNsPerByte\":%.6g,\"copiedUser\":0,\"copiedKernel\":%.4g", bytes * 8e-9 / seconds, cpu * 1e9 / bytes,
         (double)copied_bytes / bytes + share);
  if (way >= ZEROCOPY) printf(",\"copiedAfterAll\":%.4g", 100 * share);
  printf("}\n");
  return 0;
}

_Noreturn static void usage(void) {
  fprintf(stderr, "usage: copy-work serve|file|relay|parse FILE ADDRESS SOURCE_PORT SINK_PORT [--seconds S] [--warmup S] "
                  "[--connections N] [--way plain|sendfile|zerocopy|uring]\n");
  exit(2);
}

static unsigned choice(const char *word, const char *const *words) {
  for (unsigned i = 0; words[i] != NULL; i++)
    if (strcmp(word, words[i]) == 0) return i;
  usage();
}

int main(int argc, char **argv) {
  static const struct option names[] = {
      {"seconds", 1, NULL, 's'}, {"warmup", 1, NULL, 'w'}, {"connections", 1, NULL, 'c'}, {"way", 1, NULL, 'y'}, {NULL, 0, NULL, 0}};
  double seconds = 1, warmup = 0.1;
  for (int name; (name = getopt_long(argc, argv, "", names, NULL)) != -1;) {
    if (name == 's') seconds = number_argument("--seconds", optarg, 0, 86400);
    else if (name == 'w') warmup = number_argument("--warmup", optarg, 0, 3600);
    else if (name == 'c') connections = (unsigned)number_argument("--connections", optarg, 1, CONNECTIONS_MAX);
    else if (name == 'y') way = choice(optarg, (const char *[]){"plain", "sendfile", "zerocopy", "uring", NULL});
    else usage();
  }
  if (argc - optind != 5) usage();
  work = choice(argv[optind], (const char *[]){"serve", "file", "relay", "parse", NULL});
  if (work == PARSE && way != PLAIN) usage();
  bound_life(seconds + warmup + GRACE_SECONDS);
  signal(SIGPIPE, SIG_IGN);
  if ((file = open(argv[optind + 1], O_RDONLY)) < 0) fail("opening the file");
  if (lseek(file, 0, SEEK_END) != FILE_BYTES) refuse("the file must have 4 MiB");
  if ((expected = mmap(NULL, FILE_BYTES, PROT_READ, MAP_SHARED, file, 0)) == MAP_FAILED) fail("mapping the file");
  poller = epoll_create1(0);
  return work == SERVE ? serve(argv + optind + 2) : measure(argv + optind + 2, seconds, warmup);
}
