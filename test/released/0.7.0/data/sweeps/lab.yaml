# The replies to the pings are late, and the buffers limit the long flow. No queue reaches its limit.
version: 1
name: limits
mode: sim
variables: { queue: 100 }
nodes:
  a: { tcp: { sendBytes: 16KiB, sendBytesMax: 16KiB } }
  b: {}
links:
  - { endpoints: [a, b], impair: { delay: 50ms, rate: 10mbit, limit: $queue } }
events:
  - at 0s: iperf a b for=3s name=bulk
  - at 1s: flows a b count=3 every=300ms size=1000 connections=1 name=short
  - at 0s: ping a b for=2s timeout=50ms
