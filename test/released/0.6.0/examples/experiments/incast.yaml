# yaml-language-server: $schema=../../reference/lab.schema.json
# Many senders answer one receiver at the same moment. See docs/guides/experiments.md.
version: 1
name: incast
mode: sim
variables: { senders: 8, queue: droptail }
modules: [../modules/red.ts, ../modules/dctcp.ts]
defaults:
  node: { tcp: { congestion: dctcp } }
nodes: { s1..$senders: {}, router: {}, sink: {} }
links:
  - { endpoints: [s1..$senders, router], impair: { delay: 100us, jitter: 50us, rate: 1gbit } }
  - { endpoints: [router, sink], impair: { delay: 100us, rate: 1gbit, limit: 200, queue: $queue } }
events:
  - at 0s: flows s1..$senders sink size=128KiB name=answers
