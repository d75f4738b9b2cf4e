# The module makes the runs depend on more than this file.
version: 1
name: inputs
mode: sim
variables: { delay: 10ms }
nodes:
  a: {}
  b: { modules: [./lossy.mjs] }
links:
  - { endpoints: [a, b], impair: { delay: $delay } }
events:
  - at 0s: ping a b for=2s
