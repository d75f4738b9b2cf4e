# The service "files" is not simulated, so each run has a deviation in its verdict.
version: 1
name: workloads
mode: sim
variables: { delay: 10ms }
nodes:
  s1..2: {}
  router: {}
  sink: { services: { files: { directory: . } } }
links:
  - { endpoints: [s1..2, router] }
  - { name: narrow, endpoints: [router, sink], impair: { delay: $delay, rate: 1mbit, limit: 5 } }
events:
  - at 0s: flows s1..2 sink count=3 every=100ms sizes=sizes.txt name=short
  - at 0s: flows s1 sink for=1s congestion=cubic:beta=0.8 name=bulk
  - at 0s: flows s2 sink udp=yes rate=50kbit datagram=200 spacing=poisson dscp=ef for=1s name=voice
