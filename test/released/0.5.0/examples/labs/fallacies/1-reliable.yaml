# yaml-language-server: $schema=../../../reference/lab.schema.json
# "The network is reliable." One packet in ten gets lost. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/fallacies/1-reliable.yaml
#
# docs/course/fallacies-handout.md has questions for a class, and what to change.
version: 1
name: reliable
mode: sim
seed: 1

nodes: { client, server }

links:
  - { endpoints: [client, server], impair: { delay: 10ms, loss: 10% } }

events:
  - at 0s: believe client server that=reliable
