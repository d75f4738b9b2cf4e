# yaml-language-server: $schema=../../reference/lab.schema.json
# Four nodes on one switch, in one subnet. The router leads to a fifth one, and its module counts what it passes on. All that web and desk say
# to each other is encrypted, by a module that npm has installed: the switch carries it, and cannot read it.
#
#   far --- router --- s1 --- guest
#                     /  \
#                  web    desk
#
# In a new folder, with copies of this file and of docs/examples/modules/cipher.mjs:
#
#   npm init -y
#   putnext module new hop                                          # a module that counts, as a package
#   putnext module new cipher; mv cipher.mjs cipher                 # another package, with this module in it
#   npm pack ./hop ./cipher; npm install ./hop-*.tgz ./cipher-*.tgz
#   sudo putnext lab up switch.yaml
#   sudo putnext run switch/web -- node app.js                      # any server for Node, in another terminal; here on port 8080
#   sudo putnext curl switch/far http://web:8080/                   # passes the router
#   sudo putnext plumb switch/router                                # where hop has counted it
#   sudo putnext curl switch/desk http://web:8080/                  # is encrypted
#   sudo putnext lab down switch
version: 1
name: switch
ethernet: true

x-sealed: &sealed # the same at both ends; what others send and get stays as it is
  secret: correct horse battery
  peers: [10.20.0.2, 10.20.0.3, "fd20::2", "fd20::3"]

nodes:
  s1: { kind: switch }
  router: { addresses: [10.20.0.1/24, "fd20::1/64"], modules: [hop] }
  web: { addresses: [10.20.0.2/24, "fd20::2/64"], modules: [{ cipher: *sealed }] }
  desk: { addresses: [10.20.0.3/24, "fd20::3/64"], modules: [{ cipher: *sealed }] }
  guest: { addresses: [10.20.0.4/24, "fd20::4/64"] }
  far:

links: [router -- s1, web -- s1, desk -- s1, guest -- s1, router -- far]
