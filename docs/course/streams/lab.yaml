# yaml-language-server: $schema=../../reference/lab.schema.json
# A program sends as fast as it can, through a module with a queue, to a device that takes 20 packets a second.
version: 1
name: streams
mode: sim

nodes:
  sender: { modules: [./solution.mjs, ./slow.mjs] }
  receiver: { services: [iperf] }

links: [sender -- receiver]

events:
  - at 0s: iperf sender receiver for=10min
