# yaml-language-server: $schema=../../reference/lab.schema.json
# The lab of docs/reference/drivers.md: a VXLAN tunnel joins n1 and n2 across the router r.
version: 1
name: vxlan
ethernet: true

nodes:
  n1: { routes: [{ to: 10.77.3.2/32, link: overlay }] } # the address of n2
  r:
  n2: { routes: [{ to: 10.77.1.2/32, link: overlay }], services: [echo] }

links:
  - n1 -- r # 10.76.0.1 and .2
  - r -- n2 # 10.76.0.5 and .6
  - name: overlay # 10.76.0.9 and .10
    endpoints: ["n1:vx0", "n2:vx0"]
    at:
      n1: { driver: { ./vxlan.ts: { vni: 42, remote: 10.76.0.6 } } }
      n2: { driver: { ./vxlan.ts: { vni: 42, remote: 10.76.0.1 } } }
