# yaml-language-server: $schema=../../../reference/lab.schema.json
# Mallory copies a client's ticket. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/attacks/5-stolen-ticket.yaml
#
# docs/course/attacks-handout.md has questions for a class, and what to change.
version: 1
name: stolen-ticket
mode: sim

nodes:
  alice:
  oldbank:
  bob: { trust: true }
  newbank: { trust: true }
  mallory:

links: [alice -- mallory, mallory -- oldbank, bob -- mallory, mallory -- newbank]

events:
  - at 0s: attack alice mallory oldbank that=stolen-ticket
  - at 1s: attack bob mallory newbank that=stolen-ticket
