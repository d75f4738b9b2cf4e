# yaml-language-server: $schema=../../../reference/lab.schema.json
# "Latency is zero." The shop is 200 ms away. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/fallacies/2-latency.yaml
#
# docs/course/fallacies-handout.md has questions for a class, and what to change.
version: 1
name: latency
mode: sim

nodes:
  client:
  shop: { services: { store: { directory: data } } }

links:
  - { endpoints: [client, shop], impair: { delay: 200ms } }

events:
  - at 0s: believe client shop that=latency
