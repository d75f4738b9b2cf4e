// refuse WHAT COMMAND...: runs a command under a seccomp filter that imitates a machine without a feature.
//   ipv6        socket(AF_INET6) fails with EAFNOSUPPORT, as on a kernel booted with ipv6.disable=1
//   namespaces  no namespace can be made or entered, as under Docker's default profile
//   mounts      mount(2) fails, as under Docker's AppArmor profile, or in a user namespace that Ubuntu restricts
// It needs CAP_SYS_ADMIN or no_new_privs. It does not set the latter, because ping must keep its file capabilities.
#define _GNU_SOURCE
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
// Skips the next `count` instructions unless the loaded value passes the test.
#define IF(test, value, count) BPF_JUMP(BPF_JMP | (test) | BPF_K, value, 0, count)
#define FAIL(code) BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | (code))
#define ALLOW BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)
#define PROGRAM(filter) ((struct sock_fprog){sizeof(filter) / sizeof(filter)[0], filter})

#define NEW_NAMESPACE \
  (CLONE_NEWCGROUP | CLONE_NEWIPC | CLONE_NEWNET | CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWUSER | CLONE_NEWUTS)

static struct sock_filter ipv6[] = {
    LOAD(nr), IF(BPF_JEQ, SYS_socket, 3), LOAD(args[0]), IF(BPF_JEQ, AF_INET6, 1), FAIL(EAFNOSUPPORT), ALLOW,
};

static struct sock_filter namespaces[] = {
    LOAD(nr),
    IF(BPF_JEQ, SYS_unshare, 1), FAIL(EPERM),
    IF(BPF_JEQ, SYS_setns, 1), FAIL(EPERM),
    // A filter cannot read the flags of clone3. After ENOSYS, libc falls back to clone.
    IF(BPF_JEQ, SYS_clone3, 1), FAIL(ENOSYS),
    IF(BPF_JEQ, SYS_clone, 3), LOAD(args[0]), IF(BPF_JSET, NEW_NAMESPACE, 1), FAIL(EPERM),
    ALLOW,
};

static struct sock_filter mounts[] = {LOAD(nr), IF(BPF_JEQ, SYS_mount, 1), FAIL(EACCES), ALLOW};

int main(int count, char **words) {
  struct sock_fprog program = {0};
  if (count > 2 && strcmp(words[1], "ipv6") == 0) program = PROGRAM(ipv6);
  if (count > 2 && strcmp(words[1], "namespaces") == 0) program = PROGRAM(namespaces);
  if (count > 2 && strcmp(words[1], "mounts") == 0) program = PROGRAM(mounts);
  if (program.len == 0) {
    fputs("usage: refuse ipv6|namespaces|mounts COMMAND...\n", stderr);
    return 2;
  }
  if (prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0) execvp(words[2], words + 2);
  perror("refuse");
  return 126;
}
