# yaml-language-server: $schema=../../reference/lab.schema.json
# A centre configures five nodes by their labels. One node is off during a change, and catches up. A wrong value never
# leaves the centre, and a change for all nodes waits for a second person. Without the centre, the nodes go on.
#
#   putnext course start management
version: 1
name: management
mode: sim
centre: hub

nodes:
  hub: { services: { store: { directory: data }, centre: true } }
  desk: { centre: false }
  web1..3: { labels: { role: web } }
  db1..2: { labels: { role: db } }

links:
  - { segment: lan, members: [hub, desk, web1..3, db1..2], impair: { delay: 2ms } }

events:
  - at 2s: power-off web3 for=4s
  - at 3s: configure desk hub target=role=web set=services.echo=true
  - at 9s: configure desk hub target=role=db set=limits.ttl=999
  - at 11s: configure desk hub target=all set=limits.ttl=32
  - at 13s: kill hub for=5s
  - at 14s: call desk web1 every=2s
