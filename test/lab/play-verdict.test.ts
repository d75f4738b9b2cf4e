/** The verdict of a play in real time: stalls, ill health, and faults from before. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { startLab } from '../../src/entry/lab.ts'
import type { Verdict } from '../../src/stack/base/verdict.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { until } from '../support/until.ts'
import { NO_STATE, temporaryState } from './host-state.ts'

const PACKET = new URL('../../dist/packet/index.js', import.meta.url).href
const PINGS = [{ 'at 0s': 'ping a b every=20ms for=300ms' }]
const BLOCK_MS = 600

let folder = NO_STATE
beforeAll(() => {
  folder = temporaryState()
  vi.stubEnv('PUTNEXT_STATE_DIR', join(folder.path, 'state'))
})
afterAll(() => {
  vi.unstubAllEnvs()
  folder.remove()
})

/** A module that blocks its process at the first ping. */
function blocker(): string {
  const path = join(folder.path, 'block.mjs')
  writeFileSync(
    path,
    `import { definePacketModule } from '${PACKET}'
     let hasBlocked = false
     export default definePacketModule({ name: 'block', up(packet) {
       if (hasBlocked || packet.protocol !== 1) return
       hasBlocked = true
       Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${BLOCK_MS})
     } })`,
  )
  return path
}

function expectStall({ deviations, stalls }: Verdict, where: object): void {
  expect(deviations).toContainEqual(expect.objectContaining({ kind: 'late', unit: 'stall', ...where }))
  expect(Math.max(...stalls!.map(({ longestMs }) => longestMs))).toBeGreaterThan(BLOCK_MS / 2)
}

const skipped = ({ deviations }: Verdict): string[] =>
  deviations.flatMap(({ kind, node = '', place }) => (kind === 'skipped' ? `${node} ${place}`.trim() : []))

/** The verdict of a play that must fail. */
const failedVerdict = (played: Promise<unknown>): Promise<Verdict> =>
  played.then(
    () => expect.unreachable('the play has passed'),
    error => {
      expect(error.code).toBe('ERR_DEVIATION')
      return error.verdict
    },
  )

it('takes the faults with which the program has prepared the lab as asked for', async () => {
  await using lab = await startLab({ nodes: { a: {}, b: {} }, links: ['a -- b'] }, { mode: 'inproc' })
  await lab.fault('cut a--b')
  expect((await lab.play(PINGS)).traffic).toMatchObject([{ answered: 0 }])
})

it('reports a module that blocks a lab in one process, and a fault of an earlier play', async () => {
  const nodes = { a: {}, b: {}, c: {} }
  const lab = await startLab({ nodes, links: ['a -- b', 'b -- c'] }, { mode: 'inproc' })
  try {
    await lab.push('b', blocker(), { link: 'eth0' })
    const first = await lab.play([...PINGS, { 'at 0s': 'cut b--c' }])
    expectStall(first.verdict, { place: 'the process of the lab' })
    expect(skipped(first.verdict)).toEqual([])
    expect(skipped(await failedVerdict(lab.play(PINGS)))).toEqual(['b--c (cut)'])
  } finally {
    await lab.close()
  }
})

it('reports a fault by hand that leaves no trace at the end', async () => {
  await using lab = await startLab({ nodes: { a: {}, b: {} }, links: ['a -- b'] }, { mode: 'inproc' })
  // The flow, and so the play, cannot end before the fault.
  const played = lab.play([{ 'at 0s': 'impair a--b loss=100%' }, { 'at 0s': 'flows a b size=1KB' }])
  await until(async () => (await lab.status()).differences.length > 0)
  await lab.fault('clear a--b')
  expect(skipped(await failedVerdict(played))).toEqual(['the lab'])
})

const reason = missing('namespaces', 'tun')
describe.skipIf(reason !== '')(titleWithSkipReason('in namespaces', reason), () => {
  it('reports the node that stalls, and a program that has died on a kernel host', async () => {
    const flag = join(folder.path, 'die')
    const exec = [`sh -c "until [ -e ${flag} ]; do sleep 0.1; done; exit 7" &`]
    const lab = await startLab({
      nodes: { a: {}, b: {}, h: { kind: 'linux', exec } },
      links: ['a -- b', 'a -- h'],
    })
    try {
      await lab.push('b', blocker())
      writeFileSync(flag, '')
      await until(async () => (await lab.status()).nodes.some(({ healthy }) => !healthy))
      const verdict = await failedVerdict(lab.play(PINGS))
      expectStall(verdict, { node: 'b', place: 'process' })
      expect(skipped(verdict)).toEqual(['h health'])
      expect(skipped(await lab.verdict())).toEqual(['h health'])
    } finally {
      await lab.close()
    }
  })
})
