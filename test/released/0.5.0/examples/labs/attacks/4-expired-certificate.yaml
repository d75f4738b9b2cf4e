# yaml-language-server: $schema=../../../reference/lab.schema.json
# Mallory finds a machine that was thrown away, and pays with it. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/attacks/4-expired-certificate.yaml
#
# docs/course/attacks-handout.md has questions for a class, and what to change.
version: 1
name: expired
mode: sim

nodes:
  alice:
  oldbank:
  bob: { trust: { lifetime: 20min } }
  newbank: { trust: true }
  mallory:

links: [alice -- mallory, mallory -- oldbank, bob -- mallory, mallory -- newbank]

events:
  - at 0s: attack alice mallory oldbank that=expired-certificate
  - at 1s: attack bob mallory newbank that=expired-certificate
