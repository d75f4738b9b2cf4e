"""Traffic between the kernels of two namespaces across a NAT. Prints what each side saw, as JSON.

usage: nat-peers.py NEAR_NAMESPACE FAR_NAMESPACE INSIDE OUTSIDE FAR [once]
With "once" it sends one SYN and one datagram, and waits for nothing.
"""
import ctypes
import json
import os
import random
import socket
import sys
import threading

noise = random.Random(int(os.environ.get('PUTNEXT_TEST_SEED', 1))).randbytes

near, far, inside, outside, remote, *once = sys.argv[1:]
CLOSED_PORT = 9
socket.setdefaulttimeout(60)


def bound(namespace, address, kind):
    with open(f'/run/netns/{namespace}') as file:
        assert ctypes.CDLL(None).setns(file.fileno(), 0) == 0
    made = socket.socket(socket.AF_INET6 if ':' in address else socket.AF_INET, kind)
    made.bind((address, 0))
    return made


def pair(kind):
    return bound(near, inside, kind), bound(far, remote, kind)


def carries(sender, receiver):
    data = noise(1_000_001)
    threading.Thread(target=sender.sendall, args=[data], daemon=True).start()
    return receiver.makefile('rb').read(len(data)) == data


def tcp():
    client, listener = pair(socket.SOCK_STREAM)
    listener.listen()
    client.connect(listener.getsockname())
    server, peer = listener.accept()
    return {
        'peer': peer[0],
        'intact': carries(client, server) and carries(server, client),
        'mss': [end.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG) for end in (client, server)],
    }


def udp(size):
    client, server = pair(socket.SOCK_DGRAM)
    data = noise(size)
    client.sendto(data, server.getsockname())
    got, peer = server.recvfrom(size)
    server.sendto(got, peer)
    return {'peer': peer[0], 'intact': client.recv(size) == data}


def refused(sender, address):
    """The kernel finds the socket by the packet that the ICMP error quotes."""
    sender.connect((address, CLOSED_PORT))
    sender.send(b'hello')
    try:
        sender.recv(1)
    except ConnectionRefusedError:
        return True
    return False


if once:
    bound(near, inside, socket.SOCK_DGRAM).sendto(b'hello', (remote, CLOSED_PORT))
    with bound(near, inside, socket.SOCK_STREAM) as caller:
        caller.setblocking(False)
        caller.connect_ex((remote, CLOSED_PORT))
else:
    seen = {'tcp': tcp(), 'udp': udp(101), 'fragments': udp(5001)}
    print(json.dumps({**seen, 'refused': list(map(refused, pair(socket.SOCK_DGRAM), (remote, outside)))}))
