import { expect, it } from 'vitest'
import { toStreamChange } from './page-plumbing.ts'

const push = (module: string, options: unknown) => () =>
  toStreamChange({ op: 'insert', at: { node: 'n1', stream: 'eth0', module: 'head' }, module, options })

it.each([
  ['capture', { file: '10ms' }],
  ['own', { log: '/tmp/notes' }],
  ['own', { script: ['process.exit()'] }],
  ['own', { to: { path: 'notes' } }],
  ['own', { '/tmp/notes': true }],
  ['own', 'notes'],
])('the page may not give %s the options %j', (module, options) => {
  expect(push(module, options)).toThrow('could name a file')
})

it.each([
  ['impair', { delay: '10ms', match: ['10.0.0.0/8'] }],
  ['own', { hops: 3, strict: true }],
  ['own', undefined],
])('the page may give %s the options %j', (module, options) => {
  expect(push(module, options)()).toMatchObject({ module, options })
})
