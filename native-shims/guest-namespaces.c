/* Makes a guest's namespaces, with the host's ids and network settings. See user_namespaces(7). */
#include "guest.h"

#include <fcntl.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* The settings that a new network namespace resets, and that programs notice. See ip(7), tcp(7) and unix(7). */
static const char *const INHERITED[] = {
    "core/somaxconn",           "ipv4/ip_local_port_range",  "ipv4/ip_local_reserved_ports",
    "ipv4/ip_nonlocal_bind",    "ipv4/ip_default_ttl",       "ipv4/tcp_keepalive_time",
    "ipv4/tcp_keepalive_intvl", "ipv4/tcp_keepalive_probes", "ipv4/tcp_syn_retries",
    "ipv4/tcp_retries2",        "ipv4/tcp_fin_timeout",      "ipv4/tcp_tw_reuse",
    "ipv6/bindv6only",          "ipv6/ip_nonlocal_bind",     "unix/max_dgram_qlen",
};
enum { INHERITED_COUNT = sizeof INHERITED / sizeof *INHERITED, TEXT_BYTES = 4096 };

int guest_put(int directory, const char *path, const char *format, ...) {
  int fd = openat(directory, path, O_WRONLY | O_CREAT, 0644);
  if (fd < 0) return -1;
  va_list values;
  va_start(values, format);
  int written = vdprintf(fd, format, values);
  va_end(values);
  close(fd);
  return written;
}

/* Gives the holder every id that this process has, unchanged. The kernel accepts a map only in one write. */
static bool map_all(int holder, const char *name) {
  char path[32], map[TEXT_BYTES];
  size_t length = 0;
  snprintf(path, sizeof path, "/proc/self/%s", name);
  FILE *own = fopen(path, "r");
  for (unsigned first, count; own != NULL && length < sizeof map - 40 && fscanf(own, "%u %*u %u", &first, &count) == 2;)
    length += (size_t)sprintf(map + length, "%u %u %u\n", first, first, count);
  return write(openat(holder, name, O_WRONLY), map, length) > 0;
}

enum { MAPPED_USERS = 1, MAPPED_GROUPS = 2 };

/*
 * Only a process outside of the new namespace can map the ids of others, so a child stays there. It begins when
 * `*begin` is closed, and its exit code has the maps that it was allowed to write.
 */
static pid_t start_mapper(int self, int *begin) {
  int ends[2];
  guest_must(STEP_MAP, pipe(ends));
  pid_t pid = guest_must(STEP_MAP, fork());
  close(ends[pid == 0]);
  *begin = ends[1];
  if (pid != 0) return pid;
  if (read(ends[0], ends, 1) != 0) _exit(0);
  _exit((map_all(self, "uid_map") ? MAPPED_USERS : 0) | (map_all(self, "gid_map") ? MAPPED_GROUPS : 0));
}

static void map_own_group(int process, unsigned inside, unsigned gid) {
  guest_must(STEP_MAP, guest_put(process, "setgroups", "deny"));
  guest_must(STEP_MAP, guest_put(process, "gid_map", "%u %u 1", inside, gid));
}

/*
 * After setuid(2), or with a capability on Node's file, a process is not dumpable: it can write no map, and no keeper
 * can enter it. It has to stay so, since its memory may hold root's secrets. So `cat`, whose memory is fresh, makes the
 * namespaces and stands for the holder. It ends with the holder's end of its input. Returns its process id.
 */
static pid_t join_stand_in(void) {
  unsigned uid = geteuid(), gid = getegid();
  int ends[2];
  guest_must(STEP_MAP, socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends));
  pid_t pid = guest_must(STEP_MAP, fork());
  if (pid == 0) {
    dup2(ends[1], 0);
    dup2(ends[1], 1);
    guest_must(STEP_UNSHARE, unshare(CLONE_NEWUSER | CLONE_NEWNET | CLONE_NEWNS));
    execl("/bin/cat", "cat", NULL);
    guest_must(STEP_MAP, execlp("cat", "cat", NULL));
  }
  close(ends[1]);
  char path[32];
  /* The echo shows that it runs. Without one, it has reported its failure. */
  if (send(ends[0], "", 1, MSG_NOSIGNAL) != 1 || read(ends[0], path, 1) != 1) _exit(1);
  snprintf(path, sizeof path, "/proc/%d", pid);
  int at = open(path, O_PATH);
  guest_must(STEP_MAP, guest_put(at, "uid_map", "%u %u 1", uid, uid));
  map_own_group(at, gid, gid);
  int user = openat(at, "ns/user", O_RDONLY), net = openat(at, "ns/net", O_RDONLY), mnt = openat(at, "ns/mnt", O_RDONLY);
  guest_must(STEP_ENTER, setns(user, CLONE_NEWUSER));
  guest_must(STEP_ENTER, setns(net, CLONE_NEWNET));
  guest_must(STEP_ENTER, setns(mnt, CLONE_NEWNS));
  return pid;
}

void guest_make_user_namespace(bool as_root) {
  unsigned uid = geteuid(), gid = getegid();
  int self = open("/proc/self", O_PATH), begin = -1, status = 0;
  pid_t mapper = uid == 0 ? start_mapper(self, &begin) : 0;
  guest_must(STEP_UNSHARE, unshare(CLONE_NEWUSER | CLONE_NEWNET | CLONE_NEWNS));
  if (mapper != 0 && close(begin) == 0) waitpid(mapper, &status, 0);
  if ((WEXITSTATUS(status) & MAPPED_USERS) == 0)
    guest_must(STEP_MAP, guest_put(self, "uid_map", "%u %u 1", as_root ? 0 : uid, uid));
  if ((WEXITSTATUS(status) & MAPPED_GROUPS) == 0) map_own_group(self, as_root ? 0 : gid, gid);
  close(self);
}

/* Each write may fail: /proc/sys is read-only in a container. @param host - the open files of INHERITED */
static void set_network(int net, const int *host) {
  guest_put(net, "ipv4/ip_unprivileged_port_start", "0");
  /* Only mapped groups can be named. */
  const char *ping = "ipv4/ping_group_range";
  if (guest_put(net, ping, "0 %d", INT32_MAX) < 0) guest_put(net, ping, "%u %u", getegid(), getegid());
  guest_put(net, "ipv6/conf/default/router_solicitations", "0");
  guest_put(net, "ipv6/conf/default/disable_ipv6", "0");
  for (int i = 0; i < INHERITED_COUNT; i++) {
    char value[TEXT_BYTES];
    int length = (int)read(host[i], value, sizeof value);
    if (length > 0 && value[length - 1] == '\n') guest_put(net, INHERITED[i], "%.*s", length, value);
    close(host[i]);
  }
}

/* Root gets a user namespace only if it must: there it has no rights over devices and the rest of the machine. */
pid_t guest_make_namespaces(void) {
  /* An open setting keeps its namespace, while the directory shows that of the caller. */
  int net = open("/proc/sys/net", O_PATH), host[INHERITED_COUNT];
  for (int i = 0; i < INHERITED_COUNT; i++) host[i] = openat(net, INHERITED[i], O_RDONLY);
  pid_t shown = getpid();
  if (geteuid() != 0 && prctl(PR_GET_DUMPABLE) != 1) shown = join_stand_in();
  else if (unshare(CLONE_NEWNET | CLONE_NEWNS) != 0) guest_make_user_namespace(false);
  guest_must(STEP_MOUNT, mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL));
  set_network(net, host);
  close(net);
  return shown;
}
