# Two programs take turns at a printer: the lease is in the store of "keeper". One of them stands still while it has the lease. Somebody else gets
# it meanwhile, and the first one is refused when it wakes up. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/lease.yaml
version: 1
name: lease
mode: sim

nodes:
  keeper: { services: { store: { directory: data } } }
  anna:
  ben:

links: [anna -- keeper, keeper -- ben]

events:
  - at 0s: hold anna keeper
  - at 0s: hold ben keeper
  - at 5s: pause anna for=15s
