# Two sites, with FRR's OSPF on their routers. A download goes on over the mobile link when the main link is cut.
# Needs root, and Debian's frr, iperf3 and iputils-ping.
#
#   pc ── ra ══ main, mobile ══ rb ── web
#
#   putnext lab up docs/examples/labs/two-sites.yaml
#   putnext lab exec pc -- iperf3 -c web -R -t 600
#   putnext lab fault down main     # or with the mouse, in: putnext view two-sites
version: 1
name: two-sites
ethernet: true
routing: none
nodes:
  pc:
    kind: linux
    addresses: [10.1.0.10/24]
    routes: [{ to: default, via: ra }]
    depends_on: { ra: started, rb: started, web: started }
    ready: ping -c 1 -W 1 web
  ra: { kind: linux, addresses: [10.1.0.1/24], workdir: routers, exec: [unshare --mount sh frr.sh] }
  rb: { kind: linux, addresses: [10.2.0.1/24], workdir: routers, exec: [unshare --mount sh frr.sh] }
  web:
    kind: linux
    addresses: [10.2.0.10/24]
    routes: [{ to: default, via: rb }]
    exec: ["iperf3 -s &"]
links:
  - pc -- ra:lan
  - name: main
    endpoints: ["ra:main", "rb:main"]
    impair: { delay: 10ms, rate: 20mbit, limit: 50ms }
  - name: mobile
    endpoints: ["ra:mobile", "rb:mobile"]
    impair: { delay: 30ms, trace: mobile.trace, limit: 60 }
  - rb:lan -- web
