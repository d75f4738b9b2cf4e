# yaml-language-server: $schema=../../../reference/lab.schema.json
# "The network is homogeneous." The server has another processor than the sensor, and an older program. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/fallacies/8-homogeneous.yaml
#
# docs/course/fallacies-handout.md has questions for a class, and what to change.
version: 1
name: homogeneous
mode: sim

nodes: { sensor, server }

links: [sensor -- server]

events:
  - at 0s: believe sensor server that=homogeneous
