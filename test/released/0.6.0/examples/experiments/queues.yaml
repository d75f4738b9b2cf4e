# yaml-language-server: $schema=../../reference/lab.schema.json
# A transfer fills a link of 5 Mbit/s, while pings measure the delay. See docs/guides/experiments.md.
version: 1
name: queues
mode: sim
variables: { queue: droptail, congestion: cubic }
modules: [../modules/red.ts, ../modules/dctcp.ts]
defaults:
  # Both ends get the control, because DCTCP also changes the receiver. With "ecn: 2", CUBIC uses ECN too.
  node: { tcp: { congestion: $congestion, ecn: 2 } }
nodes: { client: {}, server: {} }
links:
  - endpoints: [client, server]
    impair: { delay: 10ms, jitter: 1ms, rate: 5mbit, limit: 100, queue: $queue }
events:
  - at 0s: iperf client server for=6s name=transfer
  - at 2s: ping client server every=50ms for=4s name=probe
