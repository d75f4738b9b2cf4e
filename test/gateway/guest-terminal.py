"""Types at an interactive bash, which runs a program through the command in the arguments. Prints the screen."""
import fcntl, os, pty, shlex, struct, sys, termios

os.environ['PROGRAM'] = '''
import os, signal
wanted = {signal.SIGINT, signal.SIGWINCH, signal.SIGCONT, signal.SIGUSR2}
signal.pthread_sigmask(signal.SIG_BLOCK, wanted)
print("<ready>")
while (number := signal.sigwait(wanted)) != signal.SIGUSR2:
    print(f"<{number.name} {os.get_terminal_size().columns}>")
print(f"<{input()}>")
'''
pid, terminal = pty.fork()
if pid == 0:
    os.execvp('bash', ['bash', '--norc', '--noediting', '-i'])


def press(keys, awaited):
    os.write(terminal, keys.encode())
    screen = ''
    while awaited not in screen:
        screen += os.read(terminal, 1).decode('latin1')
    print(screen, flush=True)


press(shlex.join(sys.argv[1:]) + ' python3 -c "$PROGRAM"\n', '<ready>\r\n')
fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack('4H', 30, 99, 0, 0))
press('', '<SIGWINCH 99>\r\n')
press('\x03', '<SIGINT 99>\r\n')
for _ in range(2):
    press('\x1a', 'Stopped')
    press('fg\n', '<SIGCONT 99>\r\n')
os.kill(os.tcgetpgrp(terminal), 12)
press('typed\n', '<typed>')
press('echo ended $?\n', 'ended 0')
