# yaml-language-server: $schema=../../reference/lab.schema.json
# One transfer over a link of 10 Mbit/s and a round trip of 40 ms that loses packets.
version: 1
name: cubic-bbr
mode: sim
variables: { loss: 1%, control: cubic, time: 20s }
nodes: { client: , server: { services: [iperf] } }
links:
  - endpoints: [client, server]
    impair: { delay: 20ms, rate: 10mbit, limit: 40ms }
    from: { client: { impair: { loss: $loss } } }
events:
  - at 0s: iperf client server for=$time congestion=$control
