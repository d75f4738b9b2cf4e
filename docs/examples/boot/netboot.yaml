# An Ethernet on which bare machines and empty processes become nodes: see docs/operation/centre.md#network-boot-pxe.
version: 1
name: netboot
ethernet: true
trust: true
nodes:
  hub:
    addresses: [10.31.0.1/24]
    services:
      store: { directory: data }
      authority: true
      centre: true
      boot:
        directory: image
        dhcp: { subnet: 10.31.0.0/24, pool: 10.31.0.100-10.31.0.200 }
        arguments: console=ttyS0 quiet
        machines:
          pc1: { mac: "52:54:00:00:00:11", address: 10.31.0.11, groups: [web] }
          pc2: { mac: "52:54:00:00:00:12", address: 10.31.0.12, groups: [web] }
  spare: { kind: linux, addresses: [10.31.0.2/24] }
links:
  - { segment: lan, members: [hub, spare] }
