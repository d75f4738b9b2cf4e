# yaml-language-server: $schema=../../reference/lab.schema.json
# The lab of docs/reference/drivers.md: a host of the kernel's own stack reaches n2 over a bond of two links.
version: 1
name: bond
ethernet: true

nodes:
  host: { kind: linux }
  n1:
  n2: { services: [echo] }

links:
  - host -- n1
  - { name: left, endpoints: [n1, n2] }
  - { name: right, endpoints: [n1, n2] }
  - name: trunk
    endpoints: ["n1:bond0", "n2:bond0"]
    driver: { ./bond.ts: { probeMs: 100 } }
    lower: [left, right]
