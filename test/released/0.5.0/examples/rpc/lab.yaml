# yaml-language-server: $schema=../../reference/lab.schema.json
# Two nodes with stacks of their own, for the programs of this folder; docs/distributed/your-first-rpc.md goes through it.
#
#   sudo putnext lab up docs/examples/rpc/lab.yaml
#   sudo node build/examples/rpc/calculator/server.js --attach rpc/n1 &
#   sudo node build/examples/rpc/calculator/client.js --attach rpc/n2 10.77.1.2 add 2 3
#   sudo putnext lab down rpc
version: 1
name: rpc

defaults:
  node:
    ipc: true # programs may use the stack of a node

nodes:
  n1:
    addresses: [10.77.1.2/24, "fd77:1::2/64"]
    services: [rpcbind] # tells where programs are: UDP and TCP port 111
  n2:
    addresses: [10.77.2.2/24, "fd77:2::2/64"]

links:
  - n1 -- n2
