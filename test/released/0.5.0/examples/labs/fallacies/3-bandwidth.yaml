# yaml-language-server: $schema=../../../reference/lab.schema.json
# "Bandwidth is infinite." A camera makes 2 Mbit/s, and the link has half of that. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/fallacies/3-bandwidth.yaml
#
# docs/course/fallacies-handout.md has questions for a class, and what to change.
version: 1
name: bandwidth
mode: sim

nodes: { camera, screen }

links:
  - { endpoints: [camera, screen], impair: { delay: 5ms, rate: 1mbit } }

events:
  - at 0s: believe camera screen that=bandwidth
