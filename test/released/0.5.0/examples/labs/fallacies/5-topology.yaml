# yaml-language-server: $schema=../../../reference/lab.schema.json
# "Topology does not change." A service moves to another machine while it is used. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/fallacies/5-topology.yaml
#
# docs/course/fallacies-handout.md has questions for a class, and what to change.
version: 1
name: topology
mode: sim

nodes:
  client:
  keeper: { services: { store: { directory: data } } }
  old:
  new:

links:
  - { segment: lan, members: [client, keeper, old, new], impair: { delay: 1ms } }

events:
  - at 0s: believe client keeper old new that=topology
