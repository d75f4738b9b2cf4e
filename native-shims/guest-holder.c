/* The helper that holds a guest's namespaces and keeps its private files in place. */
#include "guest.h"

#include <dirent.h>
#include <fcntl.h>
#include <net/if.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <linux/if_tun.h>
#include <linux/netlink.h>

/* A directory that is known to exist. File systems are mounted on it for a moment, so nothing is written to disk. */
#define STAGE "/dev/net"

static int bind_to(const char *from, const char *to) { return mount(from, to, NULL, MS_BIND | MS_REC, NULL); }
static int mount_empty(const char *path) { return mount("putnext", path, "tmpfs", 0, "mode=755"); }

static void show_own_links(void) {
  if (mount("sysfs", STAGE, "sysfs", MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) != 0) return;
  bind_to(STAGE "/class/net", "/sys/class/net");
  bind_to(STAGE "/devices/virtual/net", "/sys/devices/virtual/net");
  umount2(STAGE, MNT_DETACH);
}

/* A missing file cannot be mounted on. So /etc becomes a read-only directory with the host's entries, and `added`. */
static void mirror_etc(const char *added) {
  char from[PATH_BYTES], to[PATH_BYTES];
  DIR *etc = opendir("/etc");
  guest_must(STEP_MOUNT, etc == NULL ? -1 : mount_empty(STAGE));
  for (struct dirent *entry; (entry = readdir(etc)) != NULL;) {
    char link[PATH_BYTES] = "";
    snprintf(from, sizeof from, "/etc/%s", entry->d_name);
    snprintf(to, sizeof to, STAGE "/%s", entry->d_name);
    if (readlink(from, link, sizeof link - 1) > 0) guest_must(STEP_MOUNT, symlink(link, to));
    else if ((entry->d_type == DT_DIR ? mkdir(to, 0755) : guest_put(AT_FDCWD, to, "")) == 0) bind_to(from, to);
  }
  closedir(etc);
  snprintf(to, sizeof to, STAGE "/%s", added);
  guest_must(STEP_MOUNT, guest_put(AT_FDCWD, to, ""));
  guest_must(STEP_MOUNT, mount(NULL, STAGE, NULL, MS_REMOUNT | MS_RDONLY, NULL));
  guest_must(STEP_MOUNT, mount(STAGE, "/etc", NULL, MS_MOVE, NULL));
}

static const char *name_of(const char *path) { return strrchr(path, '/') + 1; }
static bool is_in_etc(const char *path) { return strncmp(path, "/etc/", 5) == 0 && name_of(path) == path + 5; }

/*
 * Mounts a text on a path. A symbolic link is covered itself, so its target may be missing or change.
 * Only the files of /etc itself can be written: scripts for containers add to resolv.conf and hosts.
 */
static int cover(const char *path, const char *text) {
  char place[PATH_BYTES];
  int target = open(path, O_PATH | O_NOFOLLOW), result = -1;
  if (target < 0) return -1;
  snprintf(place, sizeof place, "/proc/self/fd/%d", target);
  if (mount_empty(STAGE) == 0) {
    bool is_ready = guest_put(AT_FDCWD, STAGE "/file", "%s", text) >= 0 &&
                    (is_in_etc(path) || mount(NULL, STAGE, NULL, MS_REMOUNT | MS_RDONLY, NULL) == 0);
    if (is_ready) result = bind_to(STAGE "/file", place);
    umount2(STAGE, MNT_DETACH);
  }
  close(target);
  return result;
}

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
        cover(file[0], file[1]);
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
  show_own_links();
  struct ifreq request = {.ifr_name = "tun0", .ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
  int tun = guest_must(STEP_TUN, open("/dev/net/tun", O_RDWR | O_NONBLOCK));
  guest_must(STEP_TUN, ioctl(tun, TUNSETIFF, &request));
  hold_unused_link();
  int netlink = guest_must(STEP_TUN, socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK, NETLINK_ROUTE));
  int diag = socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
  int watch = inotify_init();
  for (char **file = files; *file != NULL; file += 2) {
    watch_directory(watch, file[0]);
    if (cover(file[0], file[1]) == 0) continue;
    guest_must(STEP_MOUNT, is_in_etc(file[0]) ? 0 : -1);
    mirror_etc(name_of(file[0]));
    guest_must(STEP_MOUNT, cover(file[0], file[1]));
  }
  for (; *hidden != NULL; hidden++) guest_must(STEP_MOUNT, mount_empty(*hidden));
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
