"""The kernel's side of guard.test.ts: guard-peer.py idle|knock PORT ADDRESS[,SOURCE]...

idle   opens a connection to each address, uses it once, prints "open", and only waits; then prints how each ended
knock  prints what a new connection and a datagram to each address meet
"""
import errno
import socket
import sys

mode, port, *places = sys.argv[1:]


def connect(place, kind):
    address, _, source = place.partition(',')
    family, _, _, _, name = socket.getaddrinfo(address, port, type=kind)[0]
    sock = socket.socket(family, kind)
    sock.settimeout(20)
    if source:
        sock.bind((source, 0))
    sock.connect(name)
    return sock


def use(sock):
    sock.send(b'x')
    assert sock.recv(1) == b'x'
    return sock


def outcome(act):
    try:
        return 'ok' if act() else 'end'
    except socket.timeout:
        sys.exit('nothing came')
    except OSError as error:
        return errno.errorcode[error.errno]


if mode == 'idle':
    sockets = [use(connect(place, socket.SOCK_STREAM)) for place in places]
    for sock in sockets:
        # Sends the delayed ACK now, so that no later segment of ours asks for the reset.
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)
    print('open', flush=True)
    results = [outcome(lambda: sock.recv(1)) for sock in sockets]
else:
    kinds = socket.SOCK_STREAM, socket.SOCK_DGRAM
    results = [outcome(lambda: use(connect(place, kind))) for place in places for kind in kinds]
print(*sorted(set(results)))
