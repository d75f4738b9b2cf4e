"""The program of udp.test.ts. It runs each line of its input, and answers with `out` or the name of an errno."""
import errno, json, os, select, struct, sys
from socket import *

def udp(address, port):
    s = socket(AF_INET6 if ':' in address else AF_INET, SOCK_DGRAM)
    s.connect((address, port))
    return s

def ask(s, data=b'?'):
    s.send(data)
    return s.recv(65536)

def icmp_error(address, port, hops=64):
    """Returns the errno, sender and quoted data of the error that a datagram causes."""
    s = udp(address, port)
    is_v6 = ':' in address
    s.setsockopt(*((41, 25) if is_v6 else (0, 11)), 1)
    s.setsockopt(*((41, IPV6_UNICAST_HOPS) if is_v6 else (0, IP_TTL)), hops)
    s.send(b'quoted')
    select.select([s], [], [])
    data, [(_, _, error)], _, _ = s.recvmsg(100, 100, MSG_ERRQUEUE)
    sender = inet_ntop(s.family, error[24:40] if is_v6 else error[20:24])
    return [errno.errorcode[struct.unpack_from('I', error)[0]], sender, data.decode()]

for line in sys.stdin:
    out = None
    try:
        exec(line)
    except OSError as error:
        out = errno.errorcode[error.errno]
    print(json.dumps(out, default=bytes.decode), flush=True)
