# A node that keeps a store for programs of this machine, without root: putnext node run docs/examples/nodes/store.yaml
version: 1
name: keeper
ipc: true
services: { store: { directory: keeper-data } }
