/** The services of the distributed layer in lab files. */
import { expect, it } from 'vitest'
import { parseLab } from '../../entry/lab.ts'

it('the directories that a node exports by NFS are relative to the lab file', () => {
  const services = '{nfs: {exports: {data: {directory: share}, all: {directory: /data}}}}'
  const text = `version: 1\nname: l\nnodes: {a: {services: ${services}}}\n`
  const lab = parseLab('l.yaml', text, { directory: '/srv/labs' })
  expect(lab.nodes[0]!.services).toEqual({
    nfs: { exports: { data: { directory: '/srv/labs/share' }, all: { directory: '/data' } } },
  })
})

it('a balancer may have several farms', () => {
  const farms = [80, 81].map(port => ({ address: '10.0.0.9', port, backends: ['10.0.0.2'] }))
  const lab = parseLab(
    'l.yaml',
    `version: 1\nname: l\nnodes: {a: {services: {balancer: ${JSON.stringify(farms)}}}}\n`,
  )
  expect(lab.nodes[0]!.services).toEqual({ balancer: farms })
})

it('a misspelt node of a store gets one correction', () => {
  const text = 'version: 1\nname: x\nnodes: {a: {services: {names: {store: bop}}}, bob: }'
  expect(() => parseLab('f.yaml', text)).toThrow(/^.*did you mean "bob"\?.*$/)
})
