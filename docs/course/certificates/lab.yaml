# yaml-language-server: $schema=../../reference/lab.schema.json
# Anna and Ben call a bank with certificates that last ten seconds, and renew them at the authority. Mallory has none.
# Then the authority is cut off from Ben: his certificate expires, and the bank refuses him until he has a new one.
#
#   putnext course start certificates
version: 1
name: certificates
multipath: false # where two paths cost the same, use the first
mode: sim
trust: true

nodes:
  authority: { services: { authority: { lifetime: 10s } } }
  bank:
  anna: { trust: { lifetime: 10s } }
  ben: { trust: { lifetime: 10s } }
  mallory: { trust: false }

links: [anna -- bank, ben -- bank, mallory -- bank, anna -- authority, ben -- authority, bank -- authority]

events:
  - at 1s: call anna bank
  - at 1s: call ben bank
  - at 1s: call mallory bank every=5s
  - at 2s: cut ben--authority for=13s
