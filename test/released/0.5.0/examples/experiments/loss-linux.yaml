# yaml-language-server: $schema=../../reference/lab.schema.json
# The experiment of loss.yaml between two kernel hosts, in real time. See docs/guides/experiments.md.
version: 1
name: loss-linux
variables: { loss: 1% }
defaults:
  # Without "congestion", a connection begins with the machine's default, and may keep the pacing of BBR.
  node: { kind: linux, congestion: reno }
nodes: { client: {}, server: {} }
links:
  - endpoints: [client, server]
    impair: { delay: 25ms, rate: 100mbit }
    from: { client: { impair: { loss: $loss } } }
events:
  - at 0s: iperf client server for=30s congestion=reno name=reno
