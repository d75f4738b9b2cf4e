# A module that drops packets, and flows that outlast the recording.
version: 1
name: dropping
mode: sim
nodes:
  a: {}
  b: { modules: [./lossy.mjs] }
links:
  - { name: dsl, endpoints: [a, b], impair: { delay: 10ms, rate: 200kbit, limit: 50 } }
events:
  - at 0s: flows a b count=1 for=10s name=bulk
  - at 1500ms: cut dsl
