/* Starts a guest's helpers. A keeper is the helper that runs one program, and ends all its descendants. */
#include "guest.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <linux/capability.h>

void guest_report(int32_t first, int32_t second) {
  int32_t words[] = {first, second};
  send(CHANNEL, words, sizeof words, MSG_NOSIGNAL);
}

int guest_must(enum step step, int result) {
  if (result >= 0) return result;
  guest_report(-errno, step);
  _exit(1);
}

/* Copies strings that each end in a zero byte to a list that ends in NULL. A fork does not inherit V8's memory. */
static char **arg_list(struct args *a) {
  struct region bytes = arg_bytes(a);
  size_t count = 0;
  for (size_t i = 0; i < bytes.length; i++) count += bytes.base[i] == 0;
  char **list = calloc(1, (count + 1) * sizeof *list + bytes.length);
  if (list == NULL || count == 0) return list;
  char *text = memcpy(list + count + 1, bytes.base, bytes.length);
  for (size_t i = 0; i < count; text += strlen(text) + 1) list[i++] = text;
  return list;
}

/* Makes `fds` the descriptors 0 to CHANNEL, and closes all others. */
static void keep_only(int *fds) {
  for (int i = 0; i <= CHANNEL; i++) fds[i] = fcntl(fds[i], F_DUPFD, CHANNEL + 1);
  for (int i = 0; i <= CHANNEL; i++)
    if (dup2(fds[i], i) < 0) _exit(1);
  fcntl(CHANNEL, F_SETFD, FD_CLOEXEC);
  DIR *all = opendir("/proc/self/fd");
  guest_must(STEP_ENTER, all == NULL ? -1 : 0);
  for (struct dirent *entry; (entry = readdir(all)) != NULL;) {
    int fd = atoi(entry->d_name);
    if (fd > CHANNEL && fd != dirfd(all)) close(fd);
  }
  closedir(all);
}

/* Where the holder could not free the low ports, programs get the capability. It holds only in the guest's network. */
static void allow_low_ports(void) {
  char start = 0;
  int setting = open("/proc/sys/net/ipv4/ip_unprivileged_port_start", O_RDONLY | O_CLOEXEC);
  if (read(setting, &start, 1) == 1 && start == '0') return;
  struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
  struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3];
  if (syscall(SYS_capget, &header, sets) != 0) return;
  sets[0].inheritable |= 1u << CAP_NET_BIND_SERVICE;
  syscall(SYS_capset, &header, sets);
  prctl(PR_CAP_AMBIENT, (long)PR_CAP_AMBIENT_RAISE, (long)CAP_NET_BIND_SERVICE, 0L, 0L);
}

static void enter(const char *holder, const char *cwd) {
  uint64_t bounding = 0;
  for (long bit = 0; bit < 64; bit++) bounding |= (uint64_t)(prctl(PR_CAPBSET_READ, bit) == 1) << bit;
  int at = guest_must(STEP_ENTER, open(holder, O_PATH | O_CLOEXEC));
  /* EINVAL: the holder has our user namespace. */
  bool has_own_users = setns(openat(at, "ns/user", O_CLOEXEC), CLONE_NEWUSER) == 0;
  guest_must(STEP_ENTER, setns(openat(at, "ns/net", O_CLOEXEC), CLONE_NEWNET));
  if (has_own_users) {
    allow_low_ports();
    /* Entering a user namespace fills the bounding set, so restore that. */
    for (long bit = 0; bit < 64; bit++)
      if ((bounding >> bit & 1) == 0) prctl(PR_CAPBSET_DROP, bit);
  }
  guest_must(STEP_ENTER, setns(openat(at, "ns/mnt", O_CLOEXEC), CLONE_NEWNS));
  /* Entering a mount namespace leaves a chroot. */
  guest_must(STEP_ENTER, fchdir(at) == 0 ? chroot("root") : -1);
  guest_must(STEP_CWD, chdir(cwd));
}

static _Noreturn void become_program(char **argv) {
  sigset_t none;
  prctl(PR_SET_PDEATHSIG, (long)SIGKILL);
  for (int fd = 0; fd < CHANNEL; fd++) fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) & ~O_NONBLOCK);
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  guest_must(STEP_EXEC, execvp(argv[0], argv));
  _exit(1);
}

/* Returns after the exec, so the report of a failure comes before that of the process id. */
static __attribute__((noinline)) pid_t start_program(char **argv) {
  pid_t pid = vfork();
  if (pid == 0) become_program(argv);
  return guest_must(STEP_EXEC, pid);
}

/* Kills our children. Theirs become ours by that, so it repeats until none is left. */
static void end_descendants(void) {
  for (DIR *all; waitpid(-1, NULL, WNOHANG) >= 0 && (all = opendir("/proc")) != NULL; closedir(all)) {
    int killed = 0;
    for (struct dirent *entry; (entry = readdir(all)) != NULL;) {
      pid_t pid = atoi(entry->d_name);
      if (pid > 0 && waitpid(pid, NULL, WNOHANG) == 0) killed += kill(pid, SIGKILL) == 0;
    }
    if (killed == 0) poll(NULL, 0, 10);
    while (killed-- > 0) wait(NULL);
  }
}

/* Node may have stopped with the program. If only the program was continued or killed, it needs its network again. */
static void wake_node(void) {
  char text[PATH_BYTES] = "", path[32];
  snprintf(path, sizeof path, "/proc/%d/stat", getppid());
  int fd = open(path, O_RDONLY);
  if (read(fd, text, sizeof text - 1) > 0 && strstr(text, ") T ") != NULL) kill(getppid(), SIGCONT);
  close(fd);
}

/* Reports the program's stops and its end. Returns true when Node has closed the channel, false without descendants. */
static bool keep(char **argv) {
  sigset_t children;
  sigemptyset(&children);
  sigaddset(&children, SIGCHLD);
  int changes = guest_must(STEP_ENTER, signalfd(-1, &children, SFD_CLOEXEC | SFD_NONBLOCK));
  prctl(PR_SET_CHILD_SUBREAPER, 1L);
  pid_t program = start_program(argv), pid;
  /* The program stays in Node's process group. The keeper must outlive a SIGKILL to that group. */
  setsid();
  for (int fd = 0; fd < CHANNEL; fd++) close(fd);
  guest_report(program, 0);
  bool is_stopped = false;
  struct pollfd waits[] = {{CHANNEL, POLLIN, 0}, {changes, POLLIN, 0}};
  while (poll(waits, 2, -1) > 0) {
    struct signalfd_siginfo change;
    uint8_t signal = 0;
    if (waits[0].revents != 0 && read(CHANNEL, &signal, 1) != 1) break;
    if (program != 0) kill(program, signal);
    if (read(changes, &change, sizeof change) < 0) continue;
    for (int status; (pid = waitpid(-1, &status, WNOHANG | WUNTRACED | WCONTINUED)) > 0;) {
      if (pid != program) continue;
      if (is_stopped && !WIFSTOPPED(status)) wake_node();
      is_stopped = WIFSTOPPED(status);
      if (WIFCONTINUED(status)) continue;
      guest_report(status & 0x7f, status >> 8);
      if (!WIFSTOPPED(status)) program = 0;
    }
    /* A SIGKILL to the group ends the program a moment before Node. */
    if (pid < 0) return poll(waits, 1, 100) > 0 && recv(CHANNEL, &signal, 1, 0) <= 0;
  }
  end_descendants();
  return true;
}

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *place) {
  (void)status, (void)kind, (void)place;
  remove(path);
  return 0;
}

/* Also replaces the command line, or "pkill -f" would end the helpers with Node, before they have cleaned up. */
static void take_name(const char *name) {
  char text[PATH_BYTES] = "", *field = text;
  prctl(PR_SET_NAME, name);
  if (read(open("/proc/self/stat", O_RDONLY), text, sizeof text - 1) < 0) return;
  /* Fields 48 and 49 are arg_start and arg_end: proc(5). */
  for (int i = 1; i < 48 && field != NULL; i++) field = strchr(field + 1, ' ');
  if (field == NULL) return;
  uintptr_t start = strtoul(field, &field, 10), end = strtoul(field, NULL, 10);
  if (end > start) strncpy((char *)start, name, end - start - 1);
}

static _Noreturn void become_helper(int *fds, char **temporary, char **place, char **first, char **second) {
  for (int number = 1; number < NSIG; number++) signal(number, SIG_DFL);
  take_name(*place == NULL ? "guest-holder" : "guest-keeper");
  keep_only(fds);
  int host_root = guest_must(STEP_ENTER, open("/", O_PATH | O_CLOEXEC));
  bool has_namespaces = *place == NULL ? *first != NULL : **place != 0;
  if (*place == NULL) {
    if (has_namespaces) guest_hold(first, second);
    else guest_hold_nothing();
  } else {
    if (has_namespaces) enter(place[0], place[1]);
    if (place[2] != NULL) signal(SIGHUP, SIG_IGN);
    environ = second;
    if (!keep(first)) _exit(0);
  }
  /* The guest's mounts may hide the files. */
  if (has_namespaces && (fchdir(host_root) != 0 || chroot(".") != 0)) _exit(1);
  for (; *temporary != NULL; temporary++) nftw(*temporary, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
  _exit(0);
}

/* guestFork(fds, temporary, place, first, second) -> the helper's process id, or -errno */
static napi_value call_guest_fork(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  size_t words = 0;
  int32_t *fds = arg_array(&a, napi_int32_array, &words, NULL), pair[2], result = words > CHANNEL ? 0 : -EINVAL;
  char **lists[4];
  for (int i = 0; i < 4; i++)
    if ((lists[i] = arg_list(&a)) == NULL) result = -ENOMEM;
  if (a.failed) result = -EINVAL;
  if (result == 0 && socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) result = -errno;
  if (result == 0) {
    int kept[] = {fds[0], fds[1], fds[2], pair[1]};
    sigset_t all, before;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, &before);
    result = fork();
    if (result == 0) become_helper(kept, lists[0], lists[1], lists[2], lists[3]);
    if (result < 0) result = -errno;
    sigprocmask(SIG_SETMASK, &before, NULL);
    close(pair[1]);
    if (result < 0) close(pair[0]);
    fds[CHANNEL] = pair[0];
  }
  for (int i = 0; i < 4; i++) free(lists[i]);
  return result_int(&a, result);
}

static napi_value call_guest_reap(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t pid = arg_int(&a);
  return result_int(&a, pid > 0 && waitpid(pid, NULL, 0) > 0);
}

static napi_value call_is_readable(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  return result_int(&a, poll(&(struct pollfd){arg_int(&a), POLLIN, 0}, 1, 0) != 0);
}

static napi_value call_raise_default(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t number = arg_int(&a);
  struct sigaction before = {0};
  long dumpable = prctl(PR_GET_DUMPABLE);
  prctl(PR_SET_DUMPABLE, 0L);
  sigaction(number, &(struct sigaction){.sa_handler = SIG_DFL}, &before);
  raise(number);
  sigaction(number, &before, NULL);
  return result_int(&a, prctl(PR_SET_DUMPABLE, dumpable));
}

static napi_value call_pass_terminal(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t group = arg_int(&a);
  int terminal = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  bool is_passed = tcgetpgrp(terminal) == getpgrp() && tcsetpgrp(terminal, group) == 0;
  close(terminal);
  return result_int(&a, is_passed);
}

static const struct method methods[] = {
    {"guestFork", call_guest_fork},
    {"guestReap", call_guest_reap},
    {"isReadable", call_is_readable},
    {"passTerminal", call_pass_terminal},
    {"raiseDefault", call_raise_default},
};

bool define_guest(napi_env env, napi_value exports, struct shim *shim) {
  return define_methods(env, exports, shim, methods, METHOD_COUNT(methods));
}
