/** A simulated lab is repeatable across versions of Node. */
import { spawnSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { PINNED_NODES, THIS_NODE } from '../../scripts/project/test/pinned-nodes.mjs'

const LAB = ['dist/cli/main.js', 'lab', 'up', '--mode', 'sim', 'docs/examples/labs/storm.yaml']

/** @returns what the lab did, as one line with the hash of its packets */
function traceOf(program: string, ...args: string[]): string {
  const { status, stdout, stderr } = spawnSync(program, [...args, ...LAB], { encoding: 'utf8' })
  expect(status, stdout + stderr).toBe(0)
  return /^\d+ packets in .*$/m.exec(stdout)![0]
}

const OTHERS = [...PINNED_NODES.keys()].filter(major => major !== THIS_NODE).map(String)
let expected: string | undefined

it.for(OTHERS)('Node %s gives the same trace as this one', (major, { skip }) => {
  skip(spawnSync('scripts/on-node', [major, 'true']).status !== 0, 'no pinned Nodes: scripts/install-peers')
  expected ??= traceOf(process.execPath)
  expect(traceOf('scripts/on-node', major, 'node')).toBe(expected)
})
