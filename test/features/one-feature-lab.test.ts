/** A feature adds events to labs, and the core needs no other feature. */
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'

const PROGRAM = fileURLToPath(new URL('../support/one-feature-lab.ts', import.meta.url))

/** In a process of its own, because this one has all features. */
const play = (mode: string, event: string) =>
  spawnSync(process.execPath, [PROGRAM, mode, event], { encoding: 'utf8' })

it.each(['sim', 'inproc'])("a feature's event plays in mode %s", mode => {
  const { stdout, stderr, status } = play(mode, 'greet b with=hello')
  expect(status, stderr).toBe(0)
  expect(stdout).toContain('hello, b\n')
})

it("a feature's player prolongs the run and has results, beside those of the core alone", () => {
  const { stdout, stderr, status } = play('sim', 'nap a for=3s')
  expect(status, stderr).toBe(0)
  const lines = stdout.trimEnd().split('\n')
  const report = JSON.parse(lines.pop()!)
  expect(lines.slice(-2)).toEqual(['4.000 s: awake', 'slept well'])
  expect(Object.keys(report).join(' ')).toBe(
    'seed seconds traffic iperf flows total links packets trace commands verdict',
  )
  expect(report).toMatchObject({ seconds: 4, traffic: [{ kind: 'ping' }, { kind: 'ping' }] })
})

it.each([
  ['nap a', 'nap is an event of mode sim only'],
  ['greet a with=1', 'greet: "1" is not a value for "with"'],
  ['commit a b', 'there is no event "commit"'],
])('a lab in real time refuses "%s"', (event, message) => {
  expect(play('inproc', event).stderr).toContain(message)
})
