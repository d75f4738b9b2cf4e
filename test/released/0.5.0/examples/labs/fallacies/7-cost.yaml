# yaml-language-server: $schema=../../../reference/lab.schema.json
# "Transport cost is zero." A sensor pays for each byte on the air. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/fallacies/7-cost.yaml
#
# docs/course/fallacies-handout.md has questions for a class, and what to change.
version: 1
name: cost
mode: sim

nodes: { sensor, server }

links:
  - { endpoints: [sensor, server], impair: { delay: 20ms } }

events:
  - at 0s: believe sensor server that=cost
