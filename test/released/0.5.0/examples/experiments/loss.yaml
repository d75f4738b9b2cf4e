# yaml-language-server: $schema=../../reference/lab.schema.json
# One Reno transfer over a round trip of 50 ms that loses data packets. See docs/guides/experiments.md.
version: 1
name: loss
mode: sim
variables: { loss: 1% }
nodes: { client: {}, server: {} }
links:
  - endpoints: [client, server]
    impair: { delay: 25ms, rate: 100mbit }
    from: { client: { impair: { loss: $loss } } }
events:
  - at 0s: iperf client server for=30s congestion=reno name=reno
