# yaml-language-server: $schema=../../reference/lab.schema.json
# Two file servers of one directory behind one address: if the one that serves dies, the other one goes on. See docs/distributed/cluster-services.md#files-over-nfs.
#
#   s1  s2 ---- switch ---- keeper, whose store says who serves
#                 |
#               client, a host of the kernel's own stack
#
#   mkdir -p /tmp/files
#   sudo putnext lab up docs/examples/labs/file-servers.yaml
#   sudo putnext lab exec file-servers/client -- nfs-cp README.md nfs://10.78.0.100/data/README.md
#   sudo putnext lab fault kill s1
#   sudo putnext lab exec file-servers/client -- nfs-cat nfs://10.78.0.100/data/README.md     # at once, or after ten seconds
#   sudo putnext lab down file-servers
version: 1
name: file-servers
ethernet: true
cluster: { store: keeper }

nodes:
  switch: { kind: switch }
  keeper: { addresses: [10.78.0.9/24], services: { store: { directory: /tmp/files-store } } }
  s1:
    addresses: [10.78.0.1/24]
    services: &server
      rpcbind: true
      nfs:
        exports: { data: { directory: /tmp/files, squash: none } }
        store: true # the cluster's
        virtualAddress: 10.78.0.100 # of the one that serves
  s2: { addresses: [10.78.0.2/24], services: *server }
  client: { kind: linux, addresses: [10.78.0.20/24] }

links: [keeper -- switch, s1 -- switch, s2 -- switch, client -- switch]
