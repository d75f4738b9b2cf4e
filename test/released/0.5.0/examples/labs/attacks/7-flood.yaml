# yaml-language-server: $schema=../../../reference/lab.schema.json
# Mallory opens connections until a bank has no room for its client. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/attacks/7-flood.yaml
#
# docs/course/attacks-handout.md has questions for a class, and what to change.
version: 1
name: flood
mode: sim

nodes:
  alice:
  mallory:
  router:
  oldbank:
  newbank:
    filter: |
      table inet bank {
        set callers { type ipv4_addr; flags dynamic; timeout 1m; }
        chain input {
          type filter hook input priority filter; policy accept;
          tcp dport 7300 ct state new update @callers { ip saddr limit rate over 10/minute burst 5 packets } drop
        }
      }

links: [alice -- router, mallory -- router, router -- oldbank, router -- newbank]

events:
  - at 0s: attack alice mallory oldbank that=flood
  - at 2s: attack alice mallory newbank that=flood
