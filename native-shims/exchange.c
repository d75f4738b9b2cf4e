/* Writes all, reads all, waits if there was nothing: see exchange.h for the descriptor array. */
#include "exchange.h"

#include <errno.h>
#include <linux/if_packet.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

double clock_us(void) {
  struct timespec now;
  clock_gettime(CLOCK_BOOTTIME, &now);
  return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

static int32_t clamp_bytes(int64_t bytes) { return bytes > INT32_MAX ? INT32_MAX : (int32_t)bytes; }

/* Fills `iov` from the packet at word `at`; returns the word after it, or 0 when it points outside. */
static size_t gather(const struct exchange *x, size_t at, struct iovec *iov, int *count) {
  if (at >= x->desc_words) return 0;
  int32_t n = x->desc[at++];
  if (n < 1 || n > FRAGMENT_MAX || (size_t)n * 3 > x->desc_words - at) return 0;
  for (int32_t i = 0; i < n; i++, at += 3) {
    int32_t region = x->desc[at], offset = x->desc[at + 1], length = x->desc[at + 2];
    if (region < 0 || region >= REGION_COUNT) return 0;
    const struct region *r = &x->regions[region];
    if (r->base == NULL || !in_bounds(offset, length, r->length)) return 0;
    iov[i].iov_base = r->base + offset;
    iov[i].iov_len = (size_t)length;
  }
  *count = n;
  return at;
}

/* Packets that one call sends or takes, and their fragments. */
enum { TOGETHER = 16, FRAGMENTS = 4 * FRAGMENT_MAX };

/* Sends packets of a socket, several with a call. Returns how many; fewer than asked when one fails, or `*valid` is 0. */
static int32_t send_all(struct exchange *x, int32_t tx_count, struct written *written, int32_t *error, int *valid) {
  struct mmsghdr messages[TOGETHER];
  struct iovec iov[FRAGMENTS];
  size_t at = (size_t)x->desc[DESC_TX_BASE];
  int32_t done = 0;
  while (done < tx_count && *valid) {
    int count = 0, used = 0, sent;
    while (count < TOGETHER && done + count < tx_count && used <= FRAGMENTS - FRAGMENT_MAX) {
      int fragments = 0;
      size_t next = gather(x, at, iov + used, &fragments);
      if (next == 0) {
        *valid = 0;
        break;
      }
      at = next;
      messages[count++] = (struct mmsghdr){.msg_hdr = {.msg_iov = iov + used, .msg_iovlen = (size_t)fragments}};
      used += fragments;
    }
    /* Packets after a failed one are retried: only the first of a call reports its error. */
    for (int first = 0; first < count; first += sent) {
      sent = sendmmsg(x->fd, messages + first, (unsigned)(count - first), MSG_NOSIGNAL);
      if (sent <= 0) {
        *error = sent < 0 ? errno : EAGAIN;
        return done;
      }
      for (int i = first; i < first + sent; i++) written->bytes += messages[i].msg_len;
      written->packets += sent;
      done += sent;
    }
  }
  return done;
}

/* Returns how many of the packets were written; fewer than `count` with an `*error`. */
static int write_batch(struct exchange *x, const struct packet *packets, int count, struct written *written, int32_t *error) {
  const int32_t mode = x->desc[DESC_SPLIT];
  const int splits = mode == SPLIT_READ_ONLY || mode == SPLIT_IN_PLACE;
  int done = 0;
  /* The packets from `done` to `at` wait, to be written together as they are. */
  for (int at = 0, run; done < count; at += run) {
    const struct packet *p = packets + at;
    const int is_split = splits && at < count && is_super_segment(p->iov);
    run = mode == JOIN_DATAGRAMS ? datagram_run(p, count - at) : 1;
    if (at < count && run == 1 && !is_split) continue;
    const int32_t before = written->packets;
    *error = write_several(x->ring, x->fd, packets + done, at - done, written);
    done += written->packets - before;
    if (*error == 0 && is_split) *error = write_split(x->ring, x->fd, p->iov, p->count, mode == SPLIT_IN_PLACE, written);
    if (*error != 0) break;
    /* A run that the device refuses stays among the packets that wait. */
    if (is_split || (run > 1 && write_run(x->fd, p, run, written))) done += run;
  }
  return done;
}

/* As send_all, for a device. */
static int32_t write_each(struct exchange *x, int32_t tx_count, struct written *written, int32_t *error, int *valid) {
  struct packet packets[RING_PACKETS];
  struct iovec iov[BATCH_FRAGMENTS];
  size_t at = (size_t)x->desc[DESC_TX_BASE];
  int32_t done = 0;
  while (done < tx_count && *valid && *error == 0) {
    int count = 0, used = 0;
    while (count < RING_PACKETS && done + count < tx_count && used <= BATCH_FRAGMENTS - FRAGMENT_MAX) {
      packets[count].iov = iov + used;
      at = gather(x, at, iov + used, &packets[count].count);
      *valid = at != 0;
      if (at == 0) break;
      used += packets[count++].count;
    }
    done += write_batch(x, packets, count, written, error);
  }
  return done;
}

static int32_t write_all(struct exchange *x, int32_t tx_count) {
  struct written written = {0};
  int32_t error = 0;
  int valid = 1;
  if (x->desc[DESC_TX_BASE] < DESC_WORDS) return -EINVAL;
  x->desc[DESC_TX_DONE] = x->desc[DESC_SOCKET] != 0 && tx_count > 1
                              ? send_all(x, tx_count, &written, &error, &valid)
                              : write_each(x, tx_count, &written, &error, &valid);
  x->desc[DESC_TX_ERRNO] = error;
  x->desc[DESC_TX_BYTES] = clamp_bytes(written.bytes);
  x->desc[DESC_TX_PACKETS] = written.packets;
  return valid ? 0 : -EINVAL;
}

/* Every offset that reading may use is checked before the first packet moves, so that none is lost to an error. */
static int read_area_valid(const struct exchange *x, int32_t rx_max) {
  const int32_t *d = x->desc;
  const struct region *arena = &x->regions[0];
  int32_t spills = d[DESC_SPILL_COUNT];
  if (!in_bounds(d[DESC_RX_BASE], rx_max, x->desc_words) || d[DESC_RX_BASE] < DESC_WORDS) return 0;
  for (int32_t i = 0; i < rx_max; i++)
    if (!in_bounds(d[d[DESC_RX_BASE] + i], d[DESC_HEAD_CAPACITY], arena->length)) return 0;
  if (spills == 0) return 1;
  if (!in_bounds(d[DESC_SPILL_BASE], spills, x->desc_words) || d[DESC_SPILL_BASE] < DESC_WORDS) return 0;
  for (int32_t i = 0; i < spills; i++)
    if (!in_bounds(d[d[DESC_SPILL_BASE] + i], d[DESC_SPILL_CAPACITY], arena->length)) return 0;
  return 1;
}

/* Where a packet goes: a head block, and a spill block if any are offered. Checked again here, at the moment of use:
 * the descriptor array may be memory that an earlier packet was read into. */
static int scatter(const struct exchange *x, int32_t head_at, int32_t spill_at, struct iovec *iov, int spilling) {
  const int32_t *d = x->desc;
  const struct region *arena = &x->regions[0];
  int32_t head = d[DESC_HEAD_CAPACITY], spill = d[DESC_SPILL_CAPACITY];
  if (!in_bounds(head_at, head, arena->length)) return 0;
  iov[0] = (struct iovec){arena->base + head_at, (size_t)head};
  if (!spilling) return 1;
  if (!in_bounds(spill_at, spill, arena->length)) return 0;
  iov[1] = (struct iovec){arena->base + spill_at, (size_t)spill};
  return 2;
}

enum { AUXDATA_SPACE = CMSG_SPACE(sizeof(struct tpacket_auxdata)), ETHERTYPE_VLAN = 0x8100 };

/* The VLAN tag that the kernel took off a frame, its type above its TCI; 0 for none. See PACKET_AUXDATA in packet(7). */
static int32_t tag_of(const struct msghdr *message) {
  const struct cmsghdr *control = CMSG_FIRSTHDR(message);
  struct tpacket_auxdata aux;
  if (control == NULL || control->cmsg_level != SOL_PACKET || control->cmsg_type != PACKET_AUXDATA) return 0;
  if (control->cmsg_len < CMSG_LEN(sizeof aux)) return 0;
  memcpy(&aux, CMSG_DATA(control), sizeof aux);
  if ((aux.tp_status & TP_STATUS_VLAN_VALID) == 0) return 0;
  uint32_t type = (aux.tp_status & TP_STATUS_VLAN_TPID_VALID) != 0 ? aux.tp_vlan_tpid : ETHERTYPE_VLAN;
  return (int32_t)(type << 16 | aux.tp_vlan_tci);
}

/* Takes packets from a socket, several with a call: a short batch shows that it is empty, which saves a call. */
static int32_t receive_all(struct exchange *x, int32_t rx_max) {
  struct mmsghdr messages[TOGETHER];
  struct iovec iov[2 * TOGETHER];
  _Alignas(size_t) char controls[TOGETHER][AUXDATA_SPACE];
  int32_t *d = x->desc, *rx = d + d[DESC_RX_BASE];
  const int32_t spills = d[DESC_SPILL_COUNT];
  const int32_t *spill = spills > 0 ? d + d[DESC_SPILL_BASE] : d;
  int32_t count = 0, error = 0;
  int64_t bytes = 0;
  int valid = 1;
  const int32_t tags = d[DESC_TAG_BASE];
  if (spills > 0 && rx_max > spills) rx_max = spills;
  if (tags != 0 && (tags < DESC_WORDS || !in_bounds(tags, rx_max, x->desc_words))) return -EINVAL;
  while (count < rx_max && error == 0 && valid) {
    /* Usually only a few packets are waiting. */
    int wanted = count == 0 ? TOGETHER / 4 : TOGETHER, ready = 0;
    for (; ready < wanted && count + ready < rx_max; ready++) {
      struct iovec *own = iov + 2 * ready;
      int blocks = scatter(x, rx[count + ready], spill[spills > 0 ? count + ready : 0], own, spills > 0);
      if (blocks == 0) break;
      messages[ready] = (struct mmsghdr){.msg_hdr = {.msg_iov = own, .msg_iovlen = (size_t)blocks}};
      if (tags == 0) continue;
      messages[ready].msg_hdr.msg_control = controls[ready];
      messages[ready].msg_hdr.msg_controllen = AUXDATA_SPACE;
    }
    if (ready == 0) {
      valid = 0;
      break;
    }
    int got = recvmmsg(x->fd, messages, (unsigned)ready, MSG_DONTWAIT, NULL);
    if (got < ready) error = got < 0 ? errno : EAGAIN;
    for (int i = 0; i < got; i++) {
      if (tags != 0) d[tags + count] = tag_of(&messages[i].msg_hdr);
      rx[count++] = (int32_t)messages[i].msg_len;
      bytes += messages[i].msg_len;
    }
  }
  d[DESC_SPILL_USED] = SPILL_PAIRED;
  d[DESC_RX_ERRNO] = error;
  d[DESC_RX_BYTES] = clamp_bytes(bytes);
  return valid ? count : -EINVAL;
}

enum { READ_AHEAD_MAX = 32 };

struct burst {
  int32_t end; /* the number after that of the last packet */
  int64_t bytes;
  int has_long, is_last;
};

/* Reads into `count` head blocks from number `first` on, with one call. A packet may come after a read that found none. */
static struct burst read_ahead(struct exchange *x, int32_t *rx, int32_t first, int count, const int32_t *spill, int32_t spills) {
  struct iovec iov[READ_AHEAD_MAX][2];
  struct packet packets[READ_AHEAD_MAX];
  int32_t sizes[READ_AHEAD_MAX];
  struct burst burst = {.end = first};
  if (count < 1) return burst;
  for (int i = 0; i < count; i++) {
    const int32_t spill_at = spills > 0 ? spill[(first + i) % spills] : 0;
    packets[i] = (struct packet){iov[i], scatter(x, rx[first + i], spill_at, iov[i], spills > 0)};
    if (packets[i].count == 0) return burst;
  }
  ring_move(x->ring, x->fd, 0, packets, count, sizes);
  for (int i = 0; i < count; i++) {
    burst.is_last |= sizes[i] == -EAGAIN;
    if (sizes[i] < 0) continue;
    while (burst.end < first + i) rx[burst.end++] = NO_PACKET;
    rx[burst.end++] = sizes[i];
    burst.bytes += sizes[i];
    burst.has_long |= (size_t)sizes[i] >= iov[i][0].iov_len;
  }
  return burst;
}

static int32_t read_all(struct exchange *x, int32_t rx_max) {
  if (x->desc[DESC_SOCKET] != 0) return receive_all(x, rx_max);
  int32_t *d = x->desc, *rx = d + d[DESC_RX_BASE];
  const int32_t spills = d[DESC_SPILL_COUNT];
  const int32_t *spill = spills > 0 ? d + d[DESC_SPILL_BASE] : d;
  int32_t used = 0, count = 0, error = 0;
  int64_t bytes = 0;
  int valid = 1;
  while (count < rx_max) {
    /* Only short packets gain from the ring. A burst is expected to be as long as the last one, or to double. */
    int ahead = x->last_burst > 2 * count ? x->last_burst - count : count;
    if (ahead > rx_max - count) ahead = rx_max - count;
    if (ahead > READ_AHEAD_MAX) ahead = READ_AHEAD_MAX;
    if (spills > 0 && ahead > spills) ahead = spills;
    if (count > 0 && used == 0 && ring_takes(x->ring, ahead)) {
      const struct burst burst = read_ahead(x, rx, count, ahead, spill, spills);
      const int has_moved = burst.end > count;
      count = burst.end;
      bytes += burst.bytes;
      if (burst.is_last) error = EAGAIN;
      if (burst.has_long) used = SPILL_PAIRED;
      if (burst.is_last || burst.has_long) break;
      /* After any other failure, a plain read finds the cause. */
      if (has_moved) continue;
    }
    struct iovec iov[2];
    int blocks = scatter(x, rx[count], spill[used], iov, spills > 0);
    if (blocks == 0) {
      valid = 0;
      break;
    }
    ssize_t got = read_packet(x->fd, iov, blocks);
    if (got < 0) {
      error = errno;
      break;
    }
    rx[count++] = (int32_t)got;
    bytes += got;
    if ((size_t)got > iov[0].iov_len && ++used >= spills) break;
    /* The packet may have been cut: let the caller offer spill blocks for the next. */
    if (spills == 0 && (size_t)got == iov[0].iov_len) break;
  }
  if (count > 0 && rx_max > 1) x->last_burst = used == 0 ? count : 0;
  d[DESC_SPILL_USED] = used;
  d[DESC_RX_ERRNO] = error;
  d[DESC_RX_BYTES] = clamp_bytes(bytes);
  return valid ? count : -EINVAL;
}

/* Returns 1 when reading is worth another try; a failed wait leaves its errno where reading would. */
static int wait_ready(struct exchange *x, int32_t timeout_us) {
  struct pollfd p = {.fd = x->fd, .events = POLLIN};
  struct timespec limit = {.tv_sec = timeout_us / 1000000, .tv_nsec = (long)(timeout_us % 1000000) * 1000};
  if (x->desc[DESC_TX_ERRNO] == EAGAIN) p.events |= POLLOUT;
  int ready = ppoll(&p, 1, timeout_us < 0 ? NULL : &limit, NULL);
  if (ready < 0) x->desc[DESC_RX_ERRNO] = errno;
  return ready > 0;
}

int32_t exchange_run(struct exchange *x, int32_t tx_count, int32_t rx_max, int32_t timeout_us) {
  int32_t *d = x->desc;
  int32_t result = 0;
  d[DESC_TX_DONE] = d[DESC_TX_ERRNO] = d[DESC_TX_BYTES] = d[DESC_TX_PACKETS] = 0;
  d[DESC_SPILL_USED] = d[DESC_RX_ERRNO] = d[DESC_RX_BYTES] = 0;
  if (tx_count < 0 || tx_count > PACKET_MAX || rx_max < 0 || rx_max > PACKET_MAX) return -EINVAL;
  if (rx_max > 0 && !read_area_valid(x, rx_max)) return -EINVAL;
  if (tx_count > 0) result = write_all(x, tx_count);
  if (result == 0 && rx_max > 0) {
    result = read_all(x, rx_max);
    if (result == 0 && timeout_us != 0 && d[DESC_RX_ERRNO] == EAGAIN && wait_ready(x, timeout_us))
      result = read_all(x, rx_max);
  }
  x->clock[0] = clock_us();
  return result;
}
