# yaml-language-server: $schema=../../reference/lab.schema.json
# One transfer over a round trip of 40 ms that loses packets. The link is fast enough not to matter.
version: 1
name: loss
mode: sim
variables: { loss: 1%, kind: stack, time: 30s }
defaults:
  node: { kind: $kind, services: [iperf] }
nodes: { client: , server: }
links:
  - endpoints: [client, server]
    impair: { delay: 20ms, rate: 100mbit }
    from: { client: { impair: { loss: $loss } } }
events:
  - at 0s: iperf client server for=$time congestion=reno
