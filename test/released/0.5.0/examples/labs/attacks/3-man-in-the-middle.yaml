# yaml-language-server: $schema=../../../reference/lab.schema.json
# Mallory takes a bank's address, and changes an order. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/attacks/3-man-in-the-middle.yaml
#
# docs/course/attacks-handout.md has questions for a class, and what to change.
version: 1
name: middle
mode: sim

nodes:
  alice:
  oldbank:
  bob: { trust: true }
  newbank: { trust: true }
  mallory:

links: [alice -- mallory, mallory -- oldbank, bob -- mallory, mallory -- newbank]

events:
  - at 0s: attack alice mallory oldbank that=man-in-the-middle
  - at 1s: attack bob mallory newbank that=man-in-the-middle
