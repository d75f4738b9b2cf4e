# yaml-language-server: $schema=../../reference/lab.schema.json
# The lab of docs/reference/drivers.md: two VLANs on one trunk between n1 and n2.
version: 1
name: vlan
multipath: false # where two paths cost the same, use the first
ethernet: true

nodes:
  host: { kind: linux }
  n1:
  n2: { services: [echo] }

links:
  - host -- n1
  - { name: trunk, endpoints: [n1, n2] }
  - { name: red, endpoints: ["n1:vlan10", "n2:vlan10"], driver: { ./vlan.ts: { id: 10 } }, lower: [trunk] }
  - { name: blue, endpoints: ["n1:vlan20", "n2:vlan20"], driver: { ./vlan.ts: { id: 20 } }, lower: [trunk] }
