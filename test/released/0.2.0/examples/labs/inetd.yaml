# yaml-language-server: $schema=../../reference/lab.schema.json
# One node with its own stack, the three small services of every old inetd and an iperf3 server, on a TUN device in a namespace.
#
#   sudo putnext lab up docs/examples/labs/inetd.yaml
#   sudo ip netns exec inetd-n1 ping 10.77.1.2
#   sudo ip netns exec inetd-n1 iperf3 -c 10.77.1.2
#   sudo putnext lab down inetd
version: 1
name: inetd

nodes:
  n1:
    addresses: [10.77.1.2/24, "fd77:1::2/64"]
    kernel: [10.77.1.1/24, "fd77:1::1/64"] # this side of the device: the namespace's own kernel
    mtu: 1500
    offload: true
    services: [echo, discard, chargen, iperf] # UDP and TCP ports 7, 9, 19; TCP port 5201
