"""Runs packets through the kernel's nftables, in a network namespace of its own (unshare --net).

Reads {rules, addresses, packets: [[entry, [hex of each fragment]]]} as JSON; writes {verdicts, listing}.
"""
import fcntl, json, os, re, socket, struct, subprocess, sys

TUNSETIFF, IFF_TUN_NO_PI = 0x400454CA, 0x1001
job = json.load(sys.stdin)
assert [name for _, name in socket.if_nameindex() if name.startswith(("eth", "en"))] == [], "not in a new namespace"


def run(*command, text=None):
    return subprocess.run(command, input=text, text=True, check=True, stdout=subprocess.PIPE).stdout


def sysctl(name, value):
    with open("/proc/sys/net/" + name, "w") as file:
        file.write(value)


for name, value in [("ipv4/ip_forward", "1"), ("ipv6/conf/all/forwarding", "1"), ("ipv4/icmp_ratemask", "0"),
                    ("ipv6/icmp/ratemask", "\n"), ("ipv6/icmp/ratelimit", "0"),
                    ("netfilter/nf_conntrack_tcp_be_liberal", "1")]:
    sysctl(name, value)
devices, setup = {}, ["link set lo up"]
for name, addresses in job["addresses"].items():
    devices[name] = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(devices[name], TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN_NO_PI))
    setup += [f"link set {name} up"] + [f"address add {one} dev {name}" + " nodad" * (":" in one) for one in addresses]
run("ip", "-batch", "-", text="\n".join(setup) + "\n")
run("nft", "-f", "-", text=job["rules"])

# The kernel's own packets are answers. They get the mark 1, pass all chains
# and change no connection. Drawn packets that leave have the mark 2.
passes = [f"insert rule {table} {chain} meta mark 1 accept"
          for table, body in re.findall(r"^table (\w+ \w+) \{(.*?)^\}", run("nft", "list", "ruleset"), re.S | re.M)
          for chain in re.findall(r"chain (\w+) \{\s+type", body)]
run("nft", "-f", "-", text="\n".join(["flush ruleset", job["rules"]] + passes) + """
table inet watch {
  set four { typeof ip id; flags dynamic; }
  set six { typeof ip6 flowlabel; flags dynamic; }
  chain own {
    type filter hook output priority -1000
    meta mark 2 accept
    meta mark set 1
    notrack
  }
  chain note { meta mark 1 accept; add @four { ip id }; add @six { ip6 flowlabel }; }
  chain arrived { type filter hook input priority 1000; jump note; }
  chain left { type filter hook postrouting priority 1000; oif != lo jump note; }
}
""")

senders = {4: socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW),
           6: socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_RAW)}
for sender in senders.values():
    sender.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, 2)


def answers():
    for device in devices.values():
        while True:
            try:
                packet = os.read(device, 2000)
            except BlockingIOError:
                break
            if packet[0] >> 4 == 4 and struct.unpack_from("!H", packet, 6)[0] & 0x3FFF:
                continue  # A forwarded fragment.
            protocol, at = (packet[9], 20) if packet[0] >> 4 == 4 else (packet[6], 40)
            if protocol == 6 and packet[at + 13] & 4:
                yield "reset"
            elif (protocol, packet[at]) in [(1, 3), (58, 1)]:
                yield f"icmp {packet[at + 1]}"


answered = []
for entry, texts in job["packets"]:
    packet = bytes.fromhex(texts[0])
    if entry in devices:
        for text in texts:
            os.write(devices[entry], bytes.fromhex(text))
    else:
        sender = senders[packet[0] >> 4]
        address = socket.inet_ntop(sender.family, packet[16:20] if packet[0] >> 4 == 4 else packet[24:40])
        try:
            sender.sendto(packet, (address, 0))
        except PermissionError:
            pass
    answered.append((list(answers()) + ["drop"])[0])

passed = {number for item in json.loads(run("nft", "-j", "list", "table", "inet", "watch"))["nftables"]
          for number in item.get("set", {}).get("elem", [])}
listing = run("nft", "list", "ruleset").split("table inet watch")[0]
json.dump({"verdicts": ["accept" if i + 1 in passed else answer for i, answer in enumerate(answered)],
           "listing": re.sub(r".*meta mark 0x0+1 accept\n", "", listing)}, sys.stdout)
