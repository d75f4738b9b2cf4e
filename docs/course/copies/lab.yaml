# yaml-language-server: $schema=../../reference/lab.schema.json
# Two nodes send the same data through three extra layers. Those of "copier" copy it, those of "sharer" pass it on.
version: 1
name: copies
mode: sim
modules: [./copy.mjs]

nodes:
  copier: { modules: [copy, copy, copy] }
  sharer: { modules: ["null", "null", "null"] }
  sink1: { services: [iperf] }
  sink2: { services: [iperf] }

links:
  - { endpoints: [copier, sink1], impair: { delay: 20ms, rate: 1mbit } }
  - { endpoints: [sharer, sink2], impair: { delay: 20ms, rate: 1mbit } }

events:
  - at 0s: iperf copier sink1 for=10min
  - at 0s: iperf sharer sink2 for=10min
