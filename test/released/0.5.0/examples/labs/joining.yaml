# yaml-language-server: $schema=../../reference/lab.schema.json
# An authority, a node that has a certificate, and a bare one. See docs/operation/trust.md.
#
#   putnext lab up docs/examples/labs/joining.yaml --mode inproc &
#   putnext ca code n2 --for 10.77.3.2  # run the line that it prints, with --node joining/n2
#   putnext lab fault restart n2
#   putnext ca list
#   putnext lab down joining
version: 1
name: joining
trust: true

nodes:
  ca: { services: { authority: true } }
  n1: { services: [echo] }
  n2: { services: [echo], trust: false }

links: [ca -- n1, ca -- n2]
