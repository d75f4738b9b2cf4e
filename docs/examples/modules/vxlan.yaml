# yaml-language-server: $schema=../../reference/lab.schema.json
# The lab of docs/reference/drivers.md: a VXLAN tunnel joins n1 and n2 across the router r.
version: 1
name: vxlan
ethernet: true

nodes:
  n1:
  r:
  n2: { services: [echo] }

links:
  - n1 -- r # 10.77.1.0/24
  - r -- n2 # 10.77.2.0/24
  - name: overlay # 10.77.3.0/24
    endpoints: ["n1:vx0", "n2:vx0"]
    cost: 100
    at:
      n1: { driver: { ./vxlan.ts: { vni: 42, remote: 10.77.2.2 } } }
      n2: { driver: { ./vxlan.ts: { vni: 42, remote: 10.77.1.1 } } }
