# yaml-language-server: $schema=../../reference/node.schema.json
version: 1
name: vtep
links:
  - { name: tun0, driver: tun, addresses: [192.0.2.2/24] }
  - name: vx42
    driver: { ./vxlan.ts: { vni: 42, remote: 192.0.2.1 } }
    ethernet: true
    addresses: [10.42.0.2/24]
