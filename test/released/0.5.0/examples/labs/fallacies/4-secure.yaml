# yaml-language-server: $schema=../../../reference/lab.schema.json
# "The network is secure." Mallory wants to open Alice's door, and forges the cookie of her lock. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/fallacies/4-secure.yaml
#
# docs/course/fallacies-handout.md has questions for a class, and what to change. Then Mallory reads the packets of two clients, of which only Bob encrypts.
version: 1
name: secure
mode: sim

nodes:
  alice:
  mallory:
  keeper: { services: { store: { directory: data } } }
  carol:
  bob: { trust: true }
  vault: { trust: true }

links: [alice -- keeper, mallory -- keeper, carol -- mallory, bob -- mallory, mallory -- vault]

events:
  - at 0s: believe alice mallory keeper that=secure
  - at 10s: attack carol mallory keeper that=eavesdropper
  - at 11s: attack bob mallory vault that=eavesdropper
