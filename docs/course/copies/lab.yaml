# yaml-language-server: $schema=../../reference/lab.schema.json
# Two nodes send the same data through three extra layers. Those of "copier" copy it, those of "sharer" pass it on.
version: 1
name: copies
mode: sim
modules: [./copy.mjs]

nodes:
  copier: { modules: [copy, copy, copy] }
  sharer: { modules: ["null", "null", "null"] }
  server: { services: [iperf] }
  server2: { services: [iperf] }

links:
  - { endpoints: [copier, server], impair: { delay: 20ms, rate: 1mbit } }
  - { endpoints: [sharer, server2], impair: { delay: 20ms, rate: 1mbit } }

events:
  - at 0s: iperf copier server for=2min
  - at 0s: iperf sharer server2 for=2min
