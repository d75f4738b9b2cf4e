# yaml-language-server: $schema=../../reference/lab.schema.json
# A transport from a file carries node:http and RPC over a lossy link, directly over IP and over UDP.
#
#   sudo putnext lab up docs/examples/labs/transport.yaml
#   sudo putnext nc transport/a 127.0.0.1 7000 </dev/null
#   sudo putnext lab down transport
version: 1
name: transport
modules: [../modules/selective-repeat.ts]

nodes:
  a:
    services:
      own:
        demo: { module: ../services/over-transport.mjs, transports: [sr, sr-udp], peer: b }
  b:
    services:
      own:
        demo: { module: ../services/over-transport.mjs, transports: [sr, sr-udp], peer: a }

links:
  - { endpoints: [a, b], impair: { delay: 2ms, loss: 3% } }
