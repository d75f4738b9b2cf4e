# yaml-language-server: $schema=../../../reference/lab.schema.json
# Mallory has changed one byte of a module. This lab trusts only its author's key. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/attacks/6-signed-module.yaml
#
# docs/course/attacks-handout.md has questions for a class, and what to change.
version: 1
name: checked
mode: sim
modules: { files: [guard/size-guard.mjs], trusted: [guard/author.pub] }

nodes:
  alice:
  bank:

links:
  - { endpoints: [alice, bank], modules: [size-guard] }

events:
  - at 0s: ping alice bank
