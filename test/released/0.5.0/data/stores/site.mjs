// A replicated store, and three plain ones that start empty.
import { resolve } from 'node:path'
import { InprocLab, parseLab } from 'putnext/lab'
import { connectStore } from 'putnext/store'
import { expose } from '../../../0.3.0/data/commands.mjs'

const FILE = `
version: 1
name: stores
mode: inproc
x-small: &small { directory: stores, segmentBytes: 16KiB, snapshotBytes: 8KiB }
nodes:
  n1..2: { services: { store: { <<: *small, replicated: true } } }
  restored: { services: { store: { directory: stores } } }
  empty: { services: { store: { directory: stores } } }
  other: { services: { store: { directory: stores } } }
links:
  - { segment: lan, members: [n1, n2, restored, empty, other] }
`
export const lab = await InprocLab.start(parseLab(resolve('stores.yaml'), FILE))
for (const name of lab.names) await expose(lab.node(name))

export const open = name => connectStore(lab.node(name), { address: '127.0.0.1' })
