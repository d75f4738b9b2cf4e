"""Holds both ends of connections: the server's in the closed outside, the client's in the guest of process PID.

usage: tcp-ends.py PID CASE ARGUMENT...; prints the case's result as JSON. It waits only for conditions.
"""
import ctypes, errno, fcntl, json, os, random, resource, select, socket, struct, sys, time
from concurrent.futures import ThreadPoolExecutor

FIONREAD, SIOCOUTQ, SIOCOUTQNSD, TCP_CLOSE, SO_SNDBUFFORCE = 0x541B, 0x5411, 0x894B, 7, 32
OUTSIDE, GUEST = (os.open(f'/proc/{pid}/ns/net', os.O_RDONLY) for pid in ('self', sys.argv[1]))
setns = ctypes.CDLL(None).setns
resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
DATA = random.Random(1).randbytes(8 << 20)


def make(address, namespace):
    assert setns(namespace, 0) == 0
    end = socket.socket(socket.AF_INET6 if ':' in address else socket.AF_INET)
    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return end


def listen(address):
    server = make(address, OUTSIDE)
    server.bind((address, 0))
    server.listen(4096)
    return server


def pair(address, namespace=GUEST):
    with listen(address) as server:
        client = make(address, namespace)
        client.connect(server.getsockname())
        return client, server.accept()[0]


def until(holds):
    while not holds():
        time.sleep(0.005)


def queued(end, request):
    return struct.unpack('i', fcntl.ioctl(end, request, bytes(4)))[0]


def is_over(end):
    return end.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] == TCP_CLOSE


def await_fin(end):
    poll = select.poll()
    poll.register(end, select.POLLRDHUP)
    poll.poll()


def attempt(call, *arguments):
    try:
        return call(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]


def reset(end):
    end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 0))
    end.close()


def read(end, size):
    return end.recv(size, socket.MSG_WAITALL)


def pause():
    """Lets the test look at the gateway, until it ends our input."""
    print(flush=True)
    sys.stdin.read()


def sequence(seed, address, namespace):
    """Each step waits for its effect on the other end; the calls within a step do not."""
    draw, ends, log = random.Random(seed), pair(address, namespace), []
    unread, shut, broken = [0, 0], [False, False], False
    steps = ['write', 'read'] * 4 + ['shutdown', 'write shutdown', 'close', 'write close', 'reset', 'write reset']
    plan = [(draw.randrange(2), draw.choice(steps)) for _ in range(10)]
    for me, step in plan + [(me, step) for me in (0, 1) for step in ('read', 'read', 'write', 'write')]:
        end, is_alone = ends[me], ends[1 - me].fileno() < 0
        if end.fileno() < 0:
            continue
        for call in step.split()[:1 if is_alone else 2]:
            result = None
            if call == 'write':
                result = attempt(end.send, draw.randbytes(draw.choice([1, 100, 1920, 3000])))
                if isinstance(result, int):
                    unread[1 - me] += result
                    broken |= is_alone
                    until(lambda: is_alone or queued(end, SIOCOUTQNSD) == 0)
            elif call == 'read':
                result, unread[me] = attempt(end.recv, 1 << 16, socket.MSG_DONTWAIT), 0
            elif call == 'shutdown':
                result = attempt(end.shutdown, socket.SHUT_WR)
            else:
                broken |= call == 'reset' or unread[me] > 0
                reset(end) if call == 'reset' else end.close()
            shut[me] |= call not in ('read', 'write')
            log.append(f'{me} {call} {(len(result), hash(result)) if isinstance(result, bytes) else result}')
        for side, end in enumerate(ends):
            if end.fileno() < 0:
                continue
            if broken or all(shut):
                until(lambda: is_over(end))
            elif shut[1 - side]:
                await_fin(end)
            else:
                until(lambda: queued(end, FIONREAD) == unread[side])
    return log


def sequences(*addresses):
    with ThreadPoolExecutor(25) as pool:
        return [list(pool.map(lambda seed: sequence(seed, addresses[seed % 2], namespace), range(200)))
                for namespace in (OUTSIDE, GUEST)]


def errors(*addresses):
    return [[attempt(make(address, namespace).connect, (address, 9)) for address in addresses]
            for namespace in (OUTSIDE, GUEST)]


def carries(source, sink):
    with ThreadPoolExecutor() as pool:
        pool.submit(source.sendall, DATA)
        return read(sink, len(DATA)) == DATA


def echo(address):
    client, server = pair(address)
    return carries(client, server) and carries(server, client)


def fill(end):
    """Writes until the end takes no more. Returns the bytes that it took."""
    sent = 0
    while sent < len(DATA) and select.select([], [end], [], 0.1)[1]:
        sent += end.send(memoryview(DATA)[sent:], socket.MSG_DONTWAIT)
    return sent


def directed(address, direction):
    return pair(address)[::1 if direction == 'up' else -1]


def stalled(address, direction, count):
    pairs = [directed(address, direction) for _ in range(int(count))]
    sent = DATA[:1 << 20]
    for source, _ in pairs:
        source.setsockopt(socket.SOL_SOCKET, SO_SNDBUFFORCE, 2 * len(sent))
        source.sendall(sent)
    echoed = echo(address)
    pause()
    return echoed and all(read(sink, len(sent)) == sent for _, sink in pairs)


def cut(address, direction):
    """The gateway has acknowledged more than the reader's window takes, and then the writer resets."""
    source, sink = directed(address, direction)
    acknowledged = fill(source) - queued(source, SIOCOUTQ)
    reset(source)
    got = b''
    while isinstance(more := attempt(sink.recv, 1 << 20), bytes) and more:
        got += more
    return [got[:acknowledged] == DATA[:acknowledged], more or 'end']


def blocked(address):
    """In each direction a reset waits behind data that nobody reads. The reader writes meanwhile."""
    def play(direction):
        source, sink = directed(address, direction)
        fill(source)
        reset(source)
        return attempt(sink.sendall, DATA * 4)
    with ThreadPoolExecutor() as pool:
        return list(pool.map(play, ['up', 'down']))


def forgotten(address):
    """No server closes. One client closes, and its kernel soon forgets it; the other only ends its data."""
    (gone, first), (client, second) = pair(address), pair(address)
    gone.setsockopt(socket.IPPROTO_TCP, socket.TCP_LINGER2, 1)
    gone.close()
    client.shutdown(socket.SHUT_WR)
    await_fin(first)
    await_fin(second)
    pause()
    second.send(b'late')
    return read(client, 4).decode()


def greet(address):
    client, server = pair(address)
    client.send(b'hello')
    return attempt(lambda: read(server, 5).decode())


def connect(address, count):
    pause()
    pairs = [attempt(pair, address) for _ in range(int(count))]
    return [one if isinstance(one, str) else 'open' for one in pairs]


def many(address, count):
    server, numbers = listen(address), range(int(count))
    if os.fork() == 0:
        ends = [server.accept()[0] for _ in numbers]
        for end in ends:
            end.send(read(end, 5))
        os._exit(0)
    ends = [make(address, GUEST) for _ in numbers]
    for first in numbers[::100]:
        for end in ends[first:first + 100]:
            end.setblocking(False)
            end.connect_ex(server.getsockname())
            end.setblocking(True)
        for number in numbers[first:first + 100]:
            ends[number].send(b'%5d' % number)
    answers = sum(int(read(end, 5)) == number for number, end in enumerate(ends))
    pause()
    return answers


print(json.dumps(globals()[sys.argv[2]](*sys.argv[3:])))
