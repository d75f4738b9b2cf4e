"""Does each argument in turn, and prints the results by argument as JSON."""
import errno, json, socket, struct, subprocess, sys

socket.setdefaulttimeout(30)


def call(kind, host, port, family='0'):
    family = {'0': 0, '4': socket.AF_INET, '6': socket.AF_INET6}[family]
    family, _, _, _, place = socket.getaddrinfo(host, port, family, kind)[0]
    with socket.socket(family, kind) as one:
        one.connect(place)
        one.send(b'?')
        return one.recv(99).decode()


def raw(questions, records, body):
    with socket.socket(type=socket.SOCK_DGRAM) as one:
        one.sendto(struct.pack('!6H', 1, 256, int(questions), 0, 0, int(records)) + bytes.fromhex(body), ('10.0.2.2', 53))
        return 'rcode %d' % (one.recv(999)[3] & 15)


def dig(*words):
    done = subprocess.run(['dig', '+noall', '+comments', '+answer', '+tries=1', '+time=30', *words], capture_output=True, text=True)
    if done.returncode != 0:
        return 'no server'
    data = [line.split()[-1] for line in done.stdout.splitlines() if line and line[0] != ';']
    return ' '.join(data) or done.stdout.split('status: ')[1].split(',')[0]


STEPS = {'tcp': lambda *a: call(socket.SOCK_STREAM, *a), 'udp': lambda *a: call(socket.SOCK_DGRAM, *a), 'raw': raw, 'dig': dig}
results = {}
for step in sys.argv[1:]:
    verb, *words = step.split('#')[0].split()
    try:
        results[step] = STEPS[verb](*words)
    except socket.gaierror as error:
        results[step] = 'try again' if error.errno == socket.EAI_AGAIN else 'no name'
    except OSError as error:
        results[step] = errno.errorcode.get(error.errno, str(error))
print(json.dumps(results))
