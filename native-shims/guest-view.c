/* Changes the files that a program sees in its own mount namespace: for a guest, and for a node of a lab. */
#include "guest.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

/* A directory that exists. File systems are mounted on it for a moment, so nothing is written to disk. */
static const char *stage(void) { return access("/dev/net", F_OK) == 0 ? "/dev/net" : "/proc/sys"; }

/* The result is valid until the next call. */
static const char *staged(const char *name) {
  static char path[PATH_BYTES];
  snprintf(path, sizeof path, "%s/%s", stage(), name);
  return path;
}

static int bind_to(const char *from, const char *to) { return mount(from, to, NULL, MS_BIND | MS_REC, NULL); }
int guest_mount_empty(const char *path) { return mount("putnext", path, "tmpfs", 0, "mode=755"); }

int guest_show_own_links(void) {
  if (mount("sysfs", stage(), "sysfs", MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) != 0) return -1;
  int result = bind_to(staged("class/net"), "/sys/class/net");
  bind_to(staged("devices/virtual/net"), "/sys/devices/virtual/net");
  umount2(stage(), MNT_DETACH);
  return result;
}

/* A missing file cannot be mounted on. So /etc becomes a read-only directory with the host's entries, and `added`. */
static void mirror_etc(const char *added) {
  char from[PATH_BYTES];
  DIR *etc = opendir("/etc");
  guest_must(STEP_MOUNT, etc == NULL ? -1 : guest_mount_empty(stage()));
  for (struct dirent *entry; (entry = readdir(etc)) != NULL;) {
    char link[PATH_BYTES] = "";
    snprintf(from, sizeof from, "/etc/%s", entry->d_name);
    const char *to = staged(entry->d_name);
    if (readlink(from, link, sizeof link - 1) > 0) guest_must(STEP_MOUNT, symlink(link, to));
    else if ((entry->d_type == DT_DIR ? mkdir(to, 0755) : guest_put(AT_FDCWD, to, "")) == 0) bind_to(from, to);
  }
  closedir(etc);
  guest_must(STEP_MOUNT, guest_put(AT_FDCWD, staged(added), ""));
  guest_must(STEP_MOUNT, mount(NULL, stage(), NULL, MS_REMOUNT | MS_RDONLY, NULL));
  guest_must(STEP_MOUNT, mount(stage(), "/etc", NULL, MS_MOVE, NULL));
}

static bool is_in_etc(const char *path) { return strncmp(path, "/etc/", 5) == 0 && strchr(path + 5, '/') == NULL; }

/* Only the texts in /etc itself can be written: scripts for containers add to resolv.conf and hosts. */
static int bind_text(const char *text, const char *place, bool is_writable) {
  if (guest_mount_empty(stage()) != 0) return -1;
  bool is_ready = guest_put(AT_FDCWD, staged("file"), "%s", text) >= 0 &&
                  (is_writable || mount(NULL, stage(), NULL, MS_REMOUNT | MS_RDONLY, NULL) == 0);
  int result = is_ready ? bind_to(staged("file"), place) : -1;
  umount2(stage(), MNT_DETACH);
  return result;
}

/* A symbolic link is covered itself, so its target may be missing or change. */
int guest_cover(const char *path, const char *from, const char *text) {
  char place[PATH_BYTES];
  int target = open(path, O_PATH | O_NOFOLLOW);
  if (target < 0) return -1;
  snprintf(place, sizeof place, "/proc/self/fd/%d", target);
  int result = from == NULL ? bind_text(text, place, is_in_etc(path)) : bind_to(from, place);
  close(target);
  return result;
}

void guest_provide(const char *path, const char *from, const char *text) {
  if (guest_cover(path, from, text) == 0) return;
  guest_must(STEP_MOUNT, is_in_etc(path) ? 0 : -1);
  mirror_etc(path + 5);
  guest_must(STEP_MOUNT, guest_cover(path, from, text));
}
