# Four long flows and a sparse flow of datagrams share FQ-CoDel.
version: 1
name: fq-codel
mode: sim
variables: { kind: stack, congestion: cubic, gap: 100ms, mtu: 1500 }
modules: [./linux-growth.mjs]
defaults: { node: { kind: $kind }, link: { mtu: $mtu } }
nodes: { a: {}, r: {}, b: {} }
links:
  - a -- r
  - { endpoints: [r, b], impair: { delay: 20ms, rate: 10mbit, limit: 1000, queue: fq_codel, ecn: false } }
events:
  - at 0s: flows a b every=$gap count=4 for=20s warmup=5s congestion=$congestion name=tcp
  - at 0s: flows a b udp=yes rate=80kbit datagram=100 for=20s warmup=5s name=probe
