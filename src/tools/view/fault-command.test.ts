import { expect, it, vi } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../lab/file/lab-file.ts'
import { injectFault } from './fault-command.ts'
import type { ControlledLab } from './lab-clients.ts'

const results = vi.hoisted(() => [{ warnings: ['gap does nothing'] }, {}])
vi.mock('node:child_process', async original => ({
  ...(await original<object>()),
  execFile: (...args: [string, string[], object, (error: null, stdout: string, stderr: string) => void]) =>
    args[3](null, JSON.stringify({ result: results.shift() }), ''),
}))

it("returns the warnings in the command's result", async () => {
  const topology = parseLab(
    FEATURES,
    'lab.yaml',
    'version: 1\nname: t\nnodes: {a: {}, b: {}}\nlinks: [a -- b]',
  )
  const lab = { features: FEATURES, name: 't', topology, directory: { path: '/state/t' } } as ControlledLab
  expect(await injectFault(lab, 'kill a')).toEqual(['gap does nothing'])
  expect(await injectFault(lab, 'kill a')).toEqual([])
})
