// Linux's two ways to send a program's memory without a copy, and its notifications of what it really did.
// See Documentation/networking/msg_zerocopy.rst and io_uring_enter(2). Each fails by name if the headers lack it.
#ifndef PUTNEXT_BENCH_COPY_SEND_H
#define PUTNEXT_BENCH_COPY_SEND_H

#include "peer.h"

#include <linux/errqueue.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#if __has_include(<linux/io_uring.h>)
#include <linux/io_uring.h>
#endif

// Numbers of sends: all, those that the kernel has reported as complete, and those of them that it copied after all.
static struct {
  uint64_t made, notified, copied;
} sends;

_Noreturn static void refuse(const char *why) {
  printf("{\"error\":\"%s\"}\n", why);
  exit(1);
}

#if defined(MSG_ZEROCOPY) && defined(SO_ZEROCOPY) && defined(SO_EE_ORIGIN_ZEROCOPY)

static void zerocopy_open(int fd) {
  if (setsockopt(fd, SOL_SOCKET, SO_ZEROCOPY, &(int){1}, sizeof(int))) fail("the kernel refuses MSG_ZEROCOPY");
}

static ssize_t zerocopy_send(int fd, const void *data, size_t bytes) {
  ssize_t sent = send(fd, data, bytes, MSG_ZEROCOPY);
  sends.made += sent > 0;
  return sent;
}

static void zerocopy_reap(int fd) {
  for (;;) {
    _Alignas(struct cmsghdr) char control[128];
    struct msghdr message = {.msg_control = control, .msg_controllen = sizeof control};
    if (recvmsg(fd, &message, MSG_ERRQUEUE) < 0) return;
    struct sock_extended_err note;
    memcpy(&note, CMSG_DATA((struct cmsghdr *)control), sizeof note);
    if (note.ee_origin != SO_EE_ORIGIN_ZEROCOPY) continue;
    // One notification covers a range of sends.
    uint32_t count = note.ee_data - note.ee_info + 1;
    sends.notified += count;
    if (note.ee_code & SO_EE_CODE_ZEROCOPY_COPIED) sends.copied += count;
  }
}

#else
#define zerocopy_open(fd) refuse("the compiler's headers lack MSG_ZEROCOPY, of Linux 4.14")
#define zerocopy_send(fd, data, bytes) (-1)
#define zerocopy_reap(fd) ((void)(fd))
#endif

#if defined(IORING_SEND_ZC_REPORT_USAGE) && defined(SYS_io_uring_setup)

#define COMPLETIONS 4096

static struct {
  int fd, result;
  bool has_result;
  char *rings;
  struct io_uring_sqe *entry;
  struct io_uring_params layout;
} uring = {.layout = {.flags = IORING_SETUP_CQSIZE, .cq_entries = COMPLETIONS}};

static unsigned *uring_word(unsigned offset) { return (unsigned *)(uring.rings + offset); }

// One send at a time, as in the other arms, so the submission queue has one entry.
static void uring_open(void) {
  uring.fd = (int)syscall(SYS_io_uring_setup, 1, &uring.layout);
  if (uring.fd < 0) fail("the kernel refuses io_uring");
  size_t bytes = uring.layout.sq_off.array + sizeof(unsigned);
  uring.rings = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, uring.fd, IORING_OFF_SQ_RING);
  uring.entry = mmap(NULL, sizeof *uring.entry, PROT_READ | PROT_WRITE, MAP_SHARED, uring.fd, IORING_OFF_SQES);
  if (uring.rings == MAP_FAILED || uring.entry == MAP_FAILED) fail("mapping io_uring");
}

static void uring_enter(unsigned submitted, unsigned awaited) {
  if (syscall(SYS_io_uring_enter, uring.fd, submitted, awaited, IORING_ENTER_GETEVENTS, NULL, 0) < 0) fail("io_uring_enter");
  unsigned *head = uring_word(uring.layout.cq_off.head);
  const struct io_uring_cqe *all = (const void *)(uring.rings + uring.layout.cq_off.cqes);
  while (*head != __atomic_load_n(uring_word(uring.layout.cq_off.tail), __ATOMIC_ACQUIRE)) {
    const struct io_uring_cqe *done = &all[*head % COMPLETIONS];
    if (done->flags & IORING_CQE_F_NOTIF) {
      sends.notified++;
      sends.copied += ((unsigned)done->res & IORING_NOTIF_USAGE_ZC_COPIED) != 0;
    } else {
      sends.made += (done->flags & IORING_CQE_F_MORE) != 0;
      uring.result = done->res;
      uring.has_result = true;
    }
    __atomic_store_n(head, *head + 1, __ATOMIC_RELEASE);
  }
}

static ssize_t uring_send(int fd, const void *data, size_t bytes) {
  *uring.entry = (struct io_uring_sqe){
      .opcode = IORING_OP_SEND_ZC, .ioprio = IORING_SEND_ZC_REPORT_USAGE, .fd = fd, .addr = (uintptr_t)data, .len = (unsigned)bytes};
  __atomic_fetch_add(uring_word(uring.layout.sq_off.tail), 1, __ATOMIC_RELEASE);
  uring.has_result = false;
  for (unsigned submitted = 1; !uring.has_result; submitted = 0) uring_enter(submitted, 1);
  if (uring.result >= 0) return uring.result;
  if (uring.result == -EINVAL) refuse("the kernel lacks io_uring's SEND_ZC with reports, of Linux 6.2");
  errno = -uring.result;
  return -1;
}

#else
#define uring_open() refuse("the compiler's headers lack io_uring's SEND_ZC with reports, of Linux 6.2")
#define uring_send(fd, data, bytes) (-1)
#define uring_enter(submitted, awaited) ((void)0)
#endif

#endif
