/** The commands of docs/reference/drivers.md. */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { missing, missingProgram } from '../../../src/stack/host/testing/requirements.ts'
import { ROOT } from '../../project/tree.ts'
import { testPage } from './shell.ts'

const GUIDE = 'docs/reference/drivers.md'
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8')
const withoutFirstLine = (name: string): string => read(`docs/examples/modules/${name}`).replace(/^.*\n/, '')

const hasVxlan = (): boolean =>
  spawnSync('unshare', '--net ip link add vx0 type vxlan id 1 dstport 4789'.split(' ')).status === 0
const reason =
  missing('shim', 'namespaces', 'tun', 'ip') ||
  missingProgram('ping', 'unshare') ||
  (hasVxlan() ? '' : 'the kernel has no VXLAN')

afterAll(() => {
  if (reason === '') spawnSync('ip', ['netns', 'delete', 'rfc'])
})

it('the guide shows its examples whole', () => {
  const pieces = [...read(GUIDE).matchAll(/^```ts\n(.*?)^```/gms)].map(([, code]) => code)
  const lines = (text: string): string[] => text.split('\n').filter(line => line !== '')
  expect(lines(pieces.join(''))).toEqual(lines(withoutFirstLine('vxlan.ts')))
  expect(read(GUIDE)).toContain(withoutFirstLine('vxlan-node.yaml'))
})

testPage({
  path: GUIDE,
  sections: ['Implement an RFC: VXLAN'],
  lacks: () => reason,
  lab: [],
  data: [],
  // Any file makes the commands use a folder of the test for /tmp. This one is never named in a command.
  namingTmp: [GUIDE],
  commandMs: 60_000,
})
