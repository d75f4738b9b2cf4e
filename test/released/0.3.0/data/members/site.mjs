// A replicated store, and an empty one.
import { resolve } from 'node:path'
import { InprocLab, parseLab } from 'putnext/lab'
import { connectStore } from 'putnext/store'
import { expose } from '../commands.mjs'

const FILE = `
version: 1
name: members
mode: inproc
x-small: &small { directory: stores, segmentBytes: 2MiB, snapshotBytes: 1MiB }
nodes:
  n1..2: { services: { store: { <<: *small, replicated: true } } }
  empty: { services: { store: *small } }
links:
  - { segment: lan, members: [n1, n2, empty] }
`
const lab = await InprocLab.start(parseLab(resolve('members.yaml'), FILE))
for (const name of lab.names) await expose(lab.node(name))

export const open = name => connectStore(lab.node(name), { address: '127.0.0.1' })
