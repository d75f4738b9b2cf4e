# yaml-language-server: $schema=../../../reference/lab.schema.json
# "There is one administrator." Anna and Ben add users to the same configuration. In virtual time, without root:
#
#   putnext lab up docs/examples/labs/fallacies/6-administrator.yaml
#
# docs/course/fallacies-handout.md has questions for a class, and what to change.
version: 1
name: administrator
mode: sim
seed: 1

nodes:
  anna:
  ben:
  keeper: { services: { store: { directory: data } } }

links:
  - { endpoints: [anna, keeper], impair: { delay: 50ms } }
  - { endpoints: [ben, keeper], impair: { delay: 50ms } }

events:
  - at 0s: believe anna ben keeper that=administrator
