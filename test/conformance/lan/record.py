"""Plays scenes to the kernel, all at once, each in a network namespace of its own with a TAP device.

Reads {settle, elsewhere, scenes} as JSON. Writes, for each step of each scene, the frames that the kernel sent.
"""
import ctypes, fcntl, json, os, select, socket, struct, subprocess, sys, time

CLONE_NEWNET, TUNSETIFF, TUNSETCARRIER, IFF_TAP_NO_PI = 0x40000000, 0x400454CA, 0x400454E2, 0x1002
MCAST_JOIN_GROUP, MCAST_LEAVE_GROUP, MCAST_JOIN_SOURCE_GROUP, MCAST_LEAVE_SOURCE_GROUP = 42, 45, 46, 47
LATE_MAX = 0.2
job = json.load(sys.stdin)
libc = ctypes.CDLL(None, use_errno=True)


def family_of(address):
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def storage(address):
    family = family_of(address)
    head = struct.pack("H2x" if family == socket.AF_INET else "H6x", family)
    return (head + socket.inet_pton(family, address)).ljust(128, b"\0")


def asked_for(frame):
    if frame[12:14] == b"\x08\x06" and frame[21] == 1:
        return frame[38:42].hex()
    if frame[12:14] == b"\x86\xdd" and frame[20] == 58 and frame[54] == 135:
        return frame[62:78].hex()


class Host:
    def __init__(self, scene):
        if libc.unshare(CLONE_NEWNET) != 0:
            sys.exit("cannot make a network namespace: run this as root")
        self.answers, self.steps = {}, []
        self.tap = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        fcntl.ioctl(self.tap, TUNSETIFF, struct.pack("16sH22x", b"eth0", IFF_TAP_NO_PI))
        self.act({"cable": not scene.get("isUnplugged")})
        with open("/proc/sys/net/ipv6/conf/eth0/accept_ra", "w") as file:
            file.write("1" if scene.get("slaac") else "0")
        setup = ["link set lo up", f"address add {job['elsewhere']}/32 dev lo", "link set eth0 address 02:00:00:00:00:02 up"]
        setup += [f"address add {one} dev eth0" for one in scene["addresses"]]
        setup += [f"route add default via {scene['gateway']} dev eth0"] if "gateway" in scene else []
        subprocess.run(["ip", "-batch", "-"], input="\n".join(setup) + "\n", text=True, check=True)
        self.index = socket.if_nametoindex("eth0")
        self.sockets = {one: socket.socket(one, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) for one in (socket.AF_INET, socket.AF_INET6)}

    def fileno(self):
        return self.tap

    def act(self, action):
        if "frame" in action:
            os.write(self.tap, bytes.fromhex(action["frame"]))
        elif "asked" in action:
            self.answers[action["asked"]] = action["answer"]
        elif "cable" in action:
            fcntl.ioctl(self.tap, TUNSETCARRIER, struct.pack("i", action["cable"]))
        elif "send" in action:
            try:
                self.sockets[family_of(action["send"])].sendto(bytes(action["bytes"]), (action["send"], 9))
            except OSError:
                pass  # No route. The recording shows that no frame left.
        else:
            group, source = action["group"], action["source"]
            options = (MCAST_LEAVE_SOURCE_GROUP, MCAST_JOIN_SOURCE_GROUP) if source else (MCAST_LEAVE_GROUP, MCAST_JOIN_GROUP)
            request = struct.pack("I0P", self.index) + storage(group) + (storage(source) if source else b"")
            level = socket.IPPROTO_IPV6 if ":" in group else socket.IPPROTO_IP
            self.sockets[family_of(group)].setsockopt(level, options[action["isMember"]], request)

    def read(self):
        while True:
            try:
                frame = os.read(self.tap, 65536)
            except BlockingIOError:
                return
            if self.steps:
                self.steps[-1].append(frame.hex())
            if self.answers.get(asked_for(frame)):
                self.act({"frame": self.answers[asked_for(frame)]})


hosts, plan = [Host(scene) for scene in job["scenes"]], []
start = time.monotonic() + job["settle"]
for number, (host, scene) in enumerate(zip(hosts, job["scenes"])):
    at = start + number * 0.013
    for step in scene["steps"] + [{"seconds": 0, "actions": []}]:
        plan.append((at, host, step["actions"]))
        at += step["seconds"]
for at, host, actions in sorted(plan, key=lambda one: one[0]):
    while (left := at - time.monotonic()) > 0:
        for ready in select.select(hosts, [], [], left)[0]:
            ready.read()
    host.read()
    host.steps.append([])
    for action in actions:
        host.act(action)
        host.read()
    if time.monotonic() - at > LATE_MAX:
        sys.exit("a step was late: record again when the machine is less busy")
json.dump([host.steps[:-1] for host in hosts], sys.stdout)
