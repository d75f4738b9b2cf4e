"""The kernel's side of processors-stack.test.ts: processors-peer.py PORT ADDRESS...

Has 8 connections and 8 UDP sockets echo to each address, the datagrams in fragments. Prints how all ended.
"""
import errno
import os
import random
import socket
import sys

noise = random.Random(int(os.environ.get('PUTNEXT_TEST_SEED', 1))).randbytes

port, *addresses = sys.argv[1:]


def echo(address, kind):
    family, _, _, _, name = socket.getaddrinfo(address, port, type=kind)[0]
    with socket.socket(family, kind) as sock:
        sock.settimeout(20)
        sock.connect(name)
        for size in (10, 30000):
            data = noise(size)
            sock.sendall(data)
            back = b''
            while len(back) < size:
                back += sock.recv(65536) or sys.exit('closed')
            if back != data:
                return 'wrong'
    return 'ok'


def outcome(address, kind):
    try:
        return echo(address, kind)
    except socket.timeout:
        sys.exit('nothing came')
    except OSError as error:
        return errno.errorcode[error.errno]


kinds = socket.SOCK_STREAM, socket.SOCK_DGRAM
print(*sorted({outcome(address, kind) for address in addresses for kind in kinds for _ in range(8)}))
