# yaml-language-server: $schema=../../../reference/lab.schema.json
# Mallory forwards the packets of two banks, and reads them. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/attacks/1-eavesdropper.yaml
#
# docs/course/attacks-handout.md has questions for a class, and what to change.
version: 1
name: eavesdropper
mode: sim

nodes:
  alice:
  oldbank:
  bob: { trust: true }
  newbank: { trust: true }
  mallory:

links: [alice -- mallory, mallory -- oldbank, bob -- mallory, mallory -- newbank]

events:
  - at 0s: attack alice mallory oldbank that=eavesdropper
  - at 1s: attack bob mallory newbank that=eavesdropper
