# Two stacks, and between them two routers with BIRD's OSPF. Needs Debian's bird2.
#
#   putnext lab up docs/examples/labs/bird.yaml
#   putnext route bird/ra get b     # after a few seconds: main
#   putnext lab fault down bird/main
version: 1
name: bird
ethernet: true
routing: none
x-router: &router
  kind: linux
  workdir: routers
  exec: [mkdir -p /run/bird, "/usr/sbin/bird -f -c bird.conf &"]
  ready: /usr/sbin/birdc show status
nodes:
  a: { addresses: [10.1.0.10/24], routes: [{ to: default, via: ra }] }
  ra: *router
  rb: *router
  b: { addresses: [10.2.0.10/24], routes: [{ to: default, via: rb }] }
links:
  - a -- ra:lan
  - { name: main, endpoints: ["ra:main", "rb:main"] }
  - { name: backup, endpoints: ["ra:backup", "rb:backup"] }
  - rb:lan -- b
