# yaml-language-server: $schema=../../reference/lab.schema.json
# Three web servers behind one address, which a balancer gives to them in turn. See docs/distributed/cluster-services.md#load-balancing.
#
#   s1  s2  s3 ---- switch ---- front, which answers for 10.5.0.100
#                     |
#                   client, a host of the kernel's own stack
#
#   sudo putnext lab up docs/examples/labs/farm.yaml
#   sudo putnext lab exec farm/client -- curl -s http://10.5.0.100/     # again and again: s2, s1, s3, ...
#   sudo putnext farm farm/front
#   sudo putnext lab fault kill s1
#   sudo putnext lab down farm
version: 1
name: farm
ethernet: true

nodes:
  switch: { kind: switch }
  s1: { addresses: [10.5.0.1/24], silent: [10.5.0.100/32], services: { files: { directory: farm/s1 } } }
  s2: { addresses: [10.5.0.2/24], silent: [10.5.0.100/32], services: { files: { directory: farm/s2 } } }
  s3: { addresses: [10.5.0.3/24], silent: [10.5.0.100/32], services: { files: { directory: farm/s3 } } }
  front:
    addresses: [10.5.0.10/24]
    depends_on: { s1: healthy, s2: healthy, s3: healthy }
    services:
      balancer: { address: 10.5.0.100, port: 80, mode: direct, backends: [10.5.0.1, 10.5.0.2, 10.5.0.3] }
  client: { kind: linux, addresses: [10.5.0.20/24] }

links: [s1 -- switch, s2 -- switch, s3 -- switch, front -- switch, client -- switch]
