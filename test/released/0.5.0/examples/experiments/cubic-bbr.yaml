# yaml-language-server: $schema=../../reference/lab.schema.json
# One transfer over 5 Mbit/s and a round trip of 100 ms, with random loss. See docs/guides/experiments.md.
version: 1
name: cubic-bbr
mode: sim
variables: { loss: 1%, congestion: cubic }
nodes: { client: {}, server: {} }
links:
  - endpoints: [client, server]
    impair: { delay: 50ms, rate: 5mbit, limit: 100ms }
    from: { client: { impair: { loss: $loss } } }
events:
  - at 0s: iperf client server for=20s congestion=$congestion
