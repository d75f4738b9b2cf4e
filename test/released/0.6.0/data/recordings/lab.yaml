# Named flows on a slow link, a module that fails, and a service that the verdict lists as not simulated.
version: 1
name: named
mode: sim
expect: [code]
nodes:
  a: { services: { files: { directory: . } } }
  b: { modules: [./broken.mjs] }
links:
  - { name: dsl, endpoints: [a, b], impair: { delay: 10ms, rate: 1mbit, limit: 50 } }
events:
  - at 0s: flows a b count=2 for=1s name=bulk
  - at 1500ms: cut dsl
