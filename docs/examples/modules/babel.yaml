# yaml-language-server: $schema=../../reference/lab.schema.json
# Three routers find their routes with babel.ts. When the link "direct" is cut, traffic goes through r2.
#
#   putnext lab up docs/examples/modules/babel.yaml --mode sim
version: 1
name: babel
routing: none
modules: [./babel.ts]

nodes: { r1, r2, r3 }

links:
  - { name: direct, endpoints: ["r1:direct", "r3:direct"] }
  - r1:detour -- r2
  - r2 -- r3:detour

events:
  - at 5s: ping r1 r3 every=100ms for=15s
  - at 10s: cut direct
