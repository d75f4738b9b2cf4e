/** A feature's key of node files is a key of a lab's nodes too, and labs need no other feature. */
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'

const PROGRAM = fileURLToPath(new URL('../support/one-lab-feature.ts', import.meta.url))

/** In a process of its own, because this one has all features. */
const runLab = (text: string) =>
  spawnSync(process.execPath, [PROGRAM, `version: 1\nname: x\n${text}`], {
    encoding: 'utf8',
  })

it('passes the key on as it is written', () => {
  const { stdout, stderr, status } = runLab('nodes: { n1..2: { greeting: good day }, n3: }')
  expect(status, stderr).toBe(0)
  const words = ['good', 'day']
  expect(JSON.parse(stdout)).toEqual({
    inProcess: [words, words, null],
    inFiles: ['good day', 'good day', null],
  })
})

it.each([
  ['nodes: { a: { greeting: bye } }', 'lab.yaml:3:25: nodes.a.greeting: that is no greeting'],
  ['nodes: { a: { greeting: [] } }', 'lab.yaml:3:25: nodes.a.greeting: must be string'],
  ['nodes: { a: { kind: linux, greeting: hi } }', 'nodes.a.greeting: greeting is for nodes of kind stack'],
  ['trust: true\nnodes: { a: }', 'unknown key "trust"'],
])('refuses %j', (text, message) => {
  expect(runLab(text).stderr).toContain(message)
})
