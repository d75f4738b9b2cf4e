# yaml-language-server: $schema=../../reference/lab.schema.json
# A module of one's own on both ends of a link: what a and b say to each other is encrypted between b's router and them.
#
#   sudo putnext lab up docs/examples/labs/cipher.yaml
#   sudo putnext capture cipher/b --at eth1/cipher -w far.pcapng   # what passes between b and far; eth1 alone has it in the clear
#   sudo putnext iperf cipher/a -c far                             # meanwhile
#
# The same runs in one process (--mode inproc), and in virtual time (--mode sim), where the events below happen.
version: 1
name: cipher
ethernet: true
modules: [../modules/cipher.mjs]

nodes:
  a: { services: [echo, iperf] }
  b:
  far: { services: [echo, iperf] }

links:
  - a -- b
  - { endpoints: [b, far], modules: [{ cipher: { secret: correct horse battery } }] }

events:
  - at 0s: ping a far
  - at 1s: iperf a far rate=50mbit
