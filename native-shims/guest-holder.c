/* The helper that holds a guest's namespaces and keeps its private files in place. */
#include "guest.h"

#include <fcntl.h>
#include <net/if.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <linux/if_tun.h>
#include <linux/netlink.h>

static const char *name_of(const char *path) { return strrchr(path, '/') + 1; }

/* Returns the number of the watch on a file's directory. Asking again gives the same number. */
static int watch_directory(int watch, const char *path) {
  char directory[PATH_BYTES];
  snprintf(directory, sizeof directory, "%.*s", (int)(name_of(path) - path), path);
  return inotify_add_watch(watch, directory, IN_CREATE | IN_MOVED_TO);
}

/* When the host replaces a file, the kernel takes our mount off it. */
static void cover_again(int watch, char **files) {
  _Alignas(struct inotify_event) char events[PATH_BYTES];
  ssize_t length = read(watch, events, sizeof events);
  for (ssize_t at = 0; at < length;) {
    struct inotify_event *event = (struct inotify_event *)(events + at);
    for (char **file = files; *file != NULL; file += 2) {
      bool is_named = event->len > 0 && strcmp(event->name, name_of(file[0])) == 0;
      if ((event->mask & IN_Q_OVERFLOW) != 0 || (is_named && event->wd == watch_directory(watch, file[0])))
        guest_cover(file[0], NULL, file[1]);
    }
    at += sizeof *event + event->len;
  }
}

/* The holder is in Node's process group and blocks all signals, so one that went to the whole group is pending here. */
static bool answer_about_signal(void) {
  uint8_t signal;
  sigset_t set;
  if (read(CHANNEL, &signal, 1) != 1) return false;
  /* SIGTSTP and SIGCONT discard each other. The earlier one must not be passed on after the later one. */
  sigpending(&set);
  bool superseded = signal == SIGCONT ? sigismember(&set, SIGTSTP) : signal == SIGTSTP && sigismember(&set, SIGCONT);
  sigemptyset(&set);
  sigaddset(&set, signal);
  guest_report(signal, sigtimedwait(&set, NULL, &(struct timespec){0}) > 0 || superseded);
  return true;
}

void guest_hold_nothing(void) {
  guest_report(0, 0);
  while (answer_about_signal()) continue;
}

/* See unused-link.ts. The device has a carrier while it is open. If it persists, our exit does not wait for its removal. */
static void hold_unused_link(void) {
  struct ifreq request = {.ifr_name = "unused0", .ifr_flags = IFF_TUN | IFF_NO_PI};
  int tun = guest_must(STEP_TUN, open("/dev/net/tun", O_RDWR | O_CLOEXEC));
  guest_must(STEP_TUN, ioctl(tun, TUNSETIFF, &request));
  ioctl(tun, TUNSETPERSIST, 1);
}

void guest_hold(char **files, char **hidden) {
  umask(022);
  pid_t shown = guest_make_namespaces();
  guest_show_own_links();
  struct ifreq request = {.ifr_name = "tun0", .ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
  int tun = guest_must(STEP_TUN, open("/dev/net/tun", O_RDWR | O_NONBLOCK));
  guest_must(STEP_TUN, ioctl(tun, TUNSETIFF, &request));
  hold_unused_link();
  int netlink = guest_must(STEP_TUN, socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK, NETLINK_ROUTE));
  int diag = socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
  int watch = inotify_init();
  for (char **file = files; *file != NULL; file += 2) {
    watch_directory(watch, file[0]);
    guest_provide(file[0], NULL, file[1]);
  }
  for (; *hidden != NULL; hidden++) guest_must(STEP_MOUNT, guest_mount_empty(*hidden));
  guest_report(shown, 0);
  send_descriptor(CHANNEL, tun);
  send_descriptor(CHANNEL, netlink);
  /* A kernel may lack sock_diag(7). Its requests then fail on the device, which is no socket. */
  send_descriptor(CHANNEL, diag < 0 ? tun : diag);
  close(diag);
  close(tun);
  close(netlink);
  struct pollfd waits[] = {{CHANNEL, POLLIN, 0}, {watch, POLLIN, 0}};
  while (poll(waits, 2, -1) > 0) {
    if (waits[1].revents != 0) cover_again(watch, files);
    if (waits[0].revents != 0 && !answer_about_signal()) return;
  }
}
