// Three plain stores.
import { resolve } from 'node:path'
import { InprocLab, parseLab } from 'putnext/lab'
import { connectStore } from 'putnext/store'
import { expose } from '../../../0.3.0/data/commands.mjs'

const FILE = `
version: 1
name: stores
mode: inproc
x-small: &small { directory: stores, segmentBytes: 16KiB }
nodes:
  lost: { services: { store: *small } }
  restored: { services: { store: *small } }
  empty: { services: { store: *small } }
links:
  - { segment: lan, members: [lost, restored, empty] }
`
export const lab = await InprocLab.start(parseLab(resolve('stores.yaml'), FILE))
for (const name of lab.names) await expose(lab.node(name))

export const open = name => connectStore(lab.node(name), { address: '127.0.0.1' })
