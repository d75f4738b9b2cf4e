# yaml-language-server: $schema=../../../reference/lab.schema.json
# Mallory has changed one byte of a module. This lab loads it unchecked. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/attacks/6-altered-module.yaml
#
# docs/course/attacks-handout.md has questions for a class, and what to change.
version: 1
name: unchecked
mode: sim
modules: [guard/size-guard.mjs]

nodes:
  alice:
  bank:

links:
  - { endpoints: [alice, bank], modules: [size-guard] }

events:
  - at 0s: ping alice bank
