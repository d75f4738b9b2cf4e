"""The kernel's end of udp-lite.test.ts: udp-lite.py lite|udp ADDRESS. It prints what it sees."""
import socket, sys

kind, address = sys.argv[1:]
family = socket.AF_INET6 if ':' in address else socket.AF_INET
protocol = 136 if kind == 'lite' else 17
SEND_COVERAGE, UDP_SEGMENT, SO_NO_CHECK = 10, 103, 11

def connected(port, *option):
    s = socket.socket(family, socket.SOCK_DGRAM, protocol)
    s.settimeout(20)
    if option: s.setsockopt(*option)
    s.connect((address, port))
    return s

def pattern(size):
    return bytes(i % 251 for i in range(size))

def echo(s, sizes):
    for size in sizes:
        s.send(pattern(size))
        assert s.recv(65536) == pattern(size), size

def refused(s):
    s.send(pattern(250))
    try: s.recv(1)
    except ConnectionRefusedError: print('refused')

sizes = [0, 1, 13, 1400, 9001]
echo(connected(7), sizes)
if kind == 'lite':
    for coverage in [8, 13, 500]: echo(connected(7, protocol, SEND_COVERAGE, coverage), sizes)
elif family == socket.AF_INET: echo(connected(7, socket.SOL_SOCKET, SO_NO_CHECK, 1), sizes)
print('echoed')
refused(connected(8))
if kind == 'udp':
    s = connected(7, protocol, UDP_SEGMENT, 1001)
    s.send(pattern(5500))
    parts = [s.recv(65536) for _ in range(6)]
    assert b''.join(parts) == pattern(5500)
    print(*map(len, parts))
    refused(connected(8, protocol, UDP_SEGMENT, 200))
