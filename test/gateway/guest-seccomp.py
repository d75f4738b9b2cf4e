"""guest-seccomp.py CALL COMMAND...: runs a command in which a system call fails with EPERM, as under Docker's filter."""
import ctypes, errno, os, sys

ALLOW, FAIL = 0x7FFF0000, 0x50000
seccomp = ctypes.CDLL('libseccomp.so.2')
seccomp.seccomp_init.restype = ctypes.c_void_p
rules = ctypes.c_void_p(seccomp.seccomp_init(ALLOW))
call = seccomp.seccomp_syscall_resolve_name(sys.argv[1].encode())
assert seccomp.seccomp_rule_add(rules, FAIL | errno.EPERM, call, 0) == 0
assert seccomp.seccomp_load(rules) == 0
os.execvp(sys.argv[2], sys.argv[2:])
