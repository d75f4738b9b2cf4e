/*
 * The reaper stays between a program and its starter, and adopts all orphans below it. So no process of the program
 * gets away, whatever group or session it makes. The reaper kills them all when the program ends, when the starter
 * dies, or at SIGUSR2, and then exits with the program's code. After SIGUSR1 they may outlive the program.
 *
 * A SIGTERM from outside, as when the machine shuts down, has probably reached the program too. Its exit code then says
 * nothing about its work, so the reaper ends by that signal instead.
 *
 * The processes of a filter may outlive it while they can still write its output. The starter sends SIGPIPE when it has
 * read the end of that output.
 */
#include "guest.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/* A process of another user, or one that hangs in the kernel, is given up after this many rounds. */
enum { ROUNDS_MAX = 400, ROUND_NS = 5000000, SIGNAL_EXIT = 128 };

static pid_t program;
static int exit_code = -1;

/* Returns whether any child is left. */
static bool reap(void) {
  int status;
  pid_t ended;
  while ((ended = waitpid(-1, &status, WNOHANG)) > 0)
    if (ended == program && exit_code < 0)
      exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : SIGNAL_EXIT + WTERMSIG(status);
  return ended == 0;
}

static pid_t parent_of(pid_t pid) {
  char text[256];
  snprintf(text, sizeof text, "/proc/%d/stat", pid);
  int fd = open(text, O_RDONLY);
  if (fd < 0) return 0;
  ssize_t length = read(fd, text, sizeof text - 1);
  close(fd);
  text[length < 0 ? 0 : length] = 0;
  /* The name may have brackets. The state and the parent follow it, as in ") S 1". */
  const char *name_end = strrchr(text, ')');
  return name_end == NULL || strlen(name_end) < 5 ? 0 : atoi(name_end + 4);
}

/* The id of a child cannot be reused before it is reaped. Grandchildren become children for the next round. */
static void kill_children(void) {
  if (exit_code < 0) kill(-program, SIGKILL);
  DIR *all = opendir("/proc");
  if (all == NULL) return;
  for (struct dirent *entry; (entry = readdir(all)) != NULL;) {
    pid_t pid = atoi(entry->d_name);
    if (pid <= 0 || parent_of(pid) != getpid()) continue;
    /* A group that the child leads ends at once, so that none of its members sees its parent die. */
    kill(-pid, SIGKILL);
    kill(pid, SIGKILL);
  }
  closedir(all);
}

void guest_reap_program(bool is_filter) {
  sigset_t all, before;
  sigfillset(&all);
  sigprocmask(SIG_BLOCK, &all, &before);
  pid_t starter = getppid();
  guest_must(STEP_EXEC, prctl(PR_SET_CHILD_SUBREAPER, 1UL));
  guest_must(STEP_EXEC, prctl(PR_SET_PDEATHSIG, (unsigned long)SIGUSR2));
  if (getppid() != starter) _exit(SIGNAL_EXIT + SIGKILL);
  program = guest_must(STEP_EXEC, fork());
  if (program == 0) {
    setsid();
    prctl(PR_SET_PDEATHSIG, (unsigned long)SIGKILL);
    sigprocmask(SIG_SETMASK, &before, NULL);
    return;
  }
  /* The streams of a filter must end when its own processes have closed them. */
  for (int fd = 0; is_filter && fd <= STDERR_FILENO; fd++) close(fd);
  bool is_terminated = false;
  for (bool may_linger = is_filter;;) {
    int received = sigwaitinfo(&all, NULL);
    if (received == SIGTERM) is_terminated = true;
    if (received == SIGUSR1) may_linger = true;
    if (received == SIGPIPE && is_filter) may_linger = false;
    if (!reap() || received == SIGUSR2 || (exit_code >= 0 && !may_linger)) break;
  }
  for (int round = 0; reap() && round < ROUNDS_MAX; round++) {
    kill_children();
    nanosleep(&(struct timespec){.tv_nsec = ROUND_NS}, NULL);
  }
  if (is_terminated) raise(SIGTERM);
  /* This also delivers a SIGTERM that is still pending. */
  signal(SIGTERM, SIG_DFL);
  sigdelset(&all, SIGTERM);
  sigprocmask(SIG_SETMASK, &all, NULL);
  _exit(exit_code < 0 ? SIGNAL_EXIT + SIGKILL : exit_code);
}
