# yaml-language-server: $schema=../../reference/lab.schema.json
# Three servers that do not know each other, and a balancer in front of them. Anna calls the balancer, and Ben calls s1.
# Then s1 dies, and s2 after it. Ben's calls fail while s1 is dead; Anna gets every answer.
#
#   putnext course start farms
version: 1
name: farms
mode: sim

defaults:
  link: { impair: { delay: 2ms } }

nodes:
  anna:
  front:
    services:
      rpcbind: false # the balancer has its port
      balancer: { address: 10.77.2.100, port: 111, protocol: rpc, backends: [s1, s2, s3], slowStartMs: 2000 }
  s1:
  s2:
  s3:
  ben:

links: [anna -- front, front -- s1, front -- s2, front -- s3, ben -- s1]

events:
  - at 1s: call anna front at=10.77.2.100
  - at 1500ms: call ben s1 every=2s
  - at 3900ms: kill s1 for=6s
  - at 6900ms: kill s2 for=6s # s3 serves alone
