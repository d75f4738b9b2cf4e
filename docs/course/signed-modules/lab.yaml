# yaml-language-server: $schema=../../reference/lab.schema.json
# The bank runs only code that the author signed. It is offered four files in place of its module, while Anna pings it:
# one that was changed, one that Mallory signed, the author's update, and the author's old version again.
#
#   putnext course start signed-modules
#
# The secret keys were thrown away. To sign files of your own, see docs/operation/trust.md.
version: 1
name: signed-modules
mode: sim
modules: { files: [original/guard.mjs], trusted: [author.pub] }

nodes:
  anna:
  bank: { modules: [guard] }

links: [anna -- bank]

events:
  - at 0s: ping anna bank
  - at 2500ms: reload bank file=altered/guard.mjs
  - at 4500ms: reload bank file=foreign/guard.mjs
  - at 6500ms: reload bank file=update/guard.mjs
  - at 8500ms: reload bank file=original/guard.mjs
