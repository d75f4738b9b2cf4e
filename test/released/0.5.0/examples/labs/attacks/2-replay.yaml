# yaml-language-server: $schema=../../../reference/lab.schema.json
# Mallory records an order, and sends its bytes again. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/attacks/2-replay.yaml
#
# docs/course/attacks-handout.md has questions for a class, and what to change.
version: 1
name: replay
mode: sim

nodes:
  alice:
  oldbank:
  bob: { trust: true }
  newbank: { trust: true }
  mallory:

links: [alice -- mallory, mallory -- oldbank, bob -- mallory, mallory -- newbank]

events:
  - at 0s: attack alice mallory oldbank that=replay
  - at 1s: attack bob mallory newbank that=replay
