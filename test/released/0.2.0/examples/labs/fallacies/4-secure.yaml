# yaml-language-server: $schema=../../../reference/lab.schema.json
# "The network is secure." Mallory wants to open Alice's door, and forges the cookie of her lock. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/fallacies/4-secure.yaml
#
# docs/guides/fallacies/4-secure.md has questions for a class, and what to change. It also says what a cookie does not protect: nothing is encrypted here.
version: 1
name: secure
mode: sim

nodes:
  alice:
  mallory:
  keeper: { services: { store: { directory: data } } }

links: [alice -- keeper, mallory -- keeper]

events:
  - at 0s: believe alice mallory keeper that=secure
