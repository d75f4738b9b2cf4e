import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { expect, it, onTestFinished, vi } from 'vitest'
import { parseLab } from '../../../entry/lab.ts'
import { unreadVerdict } from '../../../stack/base/verdict-rules.ts'
import { LabDirectory } from '../../state/lab-directory.ts'
import type { LabHandle } from '../lab-handle.ts'
import { LabPrograms } from './lab-programs.ts'
import type { StartedProgram } from './started-program.ts'

const pipe = (): PassThrough => Object.assign(new PassThrough().end(), { unref() {} })

vi.mock('../lab-nodes.ts', () => ({ namedNode: () => ({}), socketsOf: () => null }))
vi.mock('./running-node.ts', () => ({ checkNodeRuns() {} }))
vi.mock('./on-stack.ts', () => ({
  startOnStack: async (): Promise<StartedProgram> => ({
    ...{ pid: 1, stdin: new PassThrough(), stdout: pipe(), stderr: pipe() },
    ...{
      exited: Promise.resolve({ exitCode: 0, signal: null }),
      advice: null,
      wasKilledByFault: () => false,
    },
    ...{ kill() {}, listens: async () => false, async settle() {}, async finish() {}, async end() {} },
    verdict: () => unreadVerdict(0, 'udp'),
  }),
}))

it('has the deviations of each relay once, also after its program has ended', async () => {
  const topology = parseLab('l.yaml', '{ version: 1, name: l, nodes: { a: {} } }')
  const state = mkdtempSync(join(tmpdir(), 'programs-'))
  onTestFinished(() => rmSync(state, { recursive: true }))
  const programs = new LabPrograms({
    name: 'l',
    topology,
    directory: new LabDirectory('l', state),
  } as LabHandle)
  await programs.exec('a', ['curl'], { on: 'stack' })
  await programs.spawn('a', ['nginx'], { on: 'stack' })
  const expected = ['curl', 'nginx'].map(name => ({
    node: 'a',
    place: `udp in the relay of ${name}`,
    count: 1,
  }))
  expect(programs.verdict().deviations).toMatchObject(expected)
  await programs.close()
  expect(programs.verdict().deviations).toMatchObject(expected)
})
