# One node over a TUN device: putnext node run docs/examples/nodes/n1.yaml, as root; then ping 10.77.1.2 from the same machine.
version: 1
name: n1
links:
  - name: tun0
    driver: tun
    device: putnext0
    kernel: { addresses: [10.77.1.1/24] }
    addresses: [10.77.1.2/24]
services: { echo: true }
