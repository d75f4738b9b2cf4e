/** `lab up --play`, `lab fault` and `lab status` as processes, in namespaces and in one process. */

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Deviation } from '../../src/stack/base/verdict.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { until } from '../support/until.ts'
import { NO_STATE, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const reason =
  missing('shim', 'namespaces') ||
  (existsSync(CLI) ? '' : 'dist is not built') ||
  (findProgram(['iperf3']) && findProgram(['ping']) ? '' : 'iperf3 or ping is missing')
const LAB = `version: 1
name: pnfault
nodes: { a: { kind: linux }, b: { services: [iperf] }, c: { kind: linux } }
links:
  - a -- b
  - { name: w, endpoints: [b, c], impair: { delay: 5ms, rate: 10mbit } }
events:
  - at 0s: cut w
  - at 0s: ping b c every=10min for=100ms
  - at 0s: ping a b every=200ms for=1s
  - at 0s: iperf a b rate=1mbit congestion=newreno
  - at 0s: iperf a b udp=yes rate=100kbit name=udp
  - at 0s: iperf b a congestion=bbr window=16KiB rate=1mbit name=back
  - at 0s: impair a--b from=a delay=1ms for=200ms
  - at 0s: start b
  - at 1s: clock b speed=2
expect: [skipped, ignored]
`

let state = NO_STATE
const wordsOf = (line: string): string[] => [
  ...['-C', state.path, `PUTNEXT_STATE_DIR=${state.path}/s`, process.execPath, CLI, 'lab'],
  ...line.split(' '),
]
function lab(line: string, ...more: string[]): { code: number | null; text: string } {
  const { status, stdout, stderr } = spawnSync('env', [...wordsOf(line), ...more], { encoding: 'utf8' })
  return { code: status, text: line.endsWith('--json') ? stdout : stdout + stderr }
}
const status = () => JSON.parse(lab('status pnfault --json').text).result.labs[0]

describe.skipIf(reason !== '').each(['netns', 'inproc'])(
  titleWithSkipReason('faults in mode %s', reason),
  mode => {
    let said = ''
    let ended: Promise<unknown>
    beforeAll(async () => {
      state = temporaryState()
      writeFileSync(`${state.path}/lab.yaml`, LAB)
      const child = spawn('env', wordsOf(`up --play --mode ${mode} lab.yaml`))
      for (const stream of [child.stdout, child.stderr]) stream.on('data', chunk => (said += chunk))
      ended = once(child, 'close')
      await (mode === 'netns' ? ended : until(() => said.includes('iperf b -> a')))
    })
    afterAll(async () => {
      lab('prune --all')
      await ended
      state.remove()
    })

    it('--play plays what it can, and leaves the lab up', () => {
      writeFileSync(`${state.path}/all.yaml`, LAB.replace(/^expect: .*/m, ''))
      expect(lab(`up --play --mode ${mode} all.yaml`)).toMatchObject({
        code: 78,
        text: expect.stringMatching(/all.yaml:16:.*"clock" cannot be played/),
      })
      expect(said).toMatch(/^(the node )?b .*runs/m)
      expect(said).toMatch(/ping b -> c: 0 of 1 answered\nping a -> b: [1-9]/)
      expect(said).toMatch(/iperf a -> b: +[1-9].* sent again/)
      expect(said).toMatch(/iperf a -> b \(udp\): +[1-9].* % lost, jitter/)
      expect(said).toMatch(/iperf b -> a \(back\): +[1-9].* sent again/)
      expect(status().differences).toEqual([{ kind: 'cut', target: 'w', text: 'w is cut' }])
    })

    it('--play refuses a congestion control that the sender lacks, and names the known ones', () => {
      writeFileSync(`${state.path}/typo.yaml`, LAB.replace('newreno', 'cubik'))
      const { text } = lab(`up --play --dry-run --mode ${mode} typo.yaml`)
      expect(text).toMatch(
        mode === 'netns' ? /kernel has no .*"cubik"; known: .*reno/ : /typo.yaml:11:.*"cubik"; known: cubic/,
      )
    })

    it('impair names what it removes, and --keep and --from remove nothing', () => {
      expect(lab('fault impair w --loss 5%').text).toContain('removed delay 5ms, rate 10mbit (--keep')
      writeFileSync(`${state.path}/a b.trace`, '1\n2\n')
      expect(lab('fault impair w --keep --from c --queue fq_codel --no-ecn --trace', 'a b.trace')).toEqual({
        code: 0,
        text: 'pnfault: impair w\n',
      })
      const { impair, impairFrom } = status().links[1]
      expect(impair).toEqual({ loss: '5%' })
      expect(impairFrom).toEqual({ c: { loss: '5%', trace: 'ab.trace', queue: 'fq_codel', ecn: 'false' } })
      expect(lab(mode === 'netns' ? 'up lab.yaml' : 'status').text).toMatch(
        /w has loss 5%; from c: .*\(file: delay 5ms, rate 10mbit\)/,
      )
    })

    it('a fault that misses its aim says what would work', () => {
      lab('fault down w')
      expect(lab('fault heal').text).toContain('no partition, but w is cut')
      expect(lab('fault reset pnfault').text).toContain('--lab pnfault')
      expect(lab('fault impair w --keep --gap 2').text).toContain('gap does nothing without reorder')
      expect(lab('fault impair w --rate 10mbit --burst 5 --json').text).toContain(
        '"warnings":["burst counts bytes',
      )
    })

    it('a fault refuses what it would not use', () => {
      for (const line of ['down w --loss 1%', 'down w for=1s', 'clock b'])
        expect(lab(`fault ${line}`).code).toBe(2)
    })

    it('reset undoes every fault', () => {
      for (const line of ['kill c', 'pause b', 'partition a']) expect(lab(`fault ${line}`).code).toBe(0)
      if (mode === 'netns') expect(lab('ping pnfault').code).toBe(3)
      expect(lab('fault reset').text).toContain('undone: c does not run')
      expect(status().differences).toEqual([])
      expect(lab('ping pnfault').code).toBe(0)
    })

    it('misses the verdict of a process that has died, and of none that a fault has ended', async () => {
      const unread = (): string[] =>
        status().verdict.deviations.flatMap(({ node, place }: Deviation) =>
          place.startsWith('verdict') ? `${node} ${place}` : [],
        )
      for (const line of ['restart b', 'pause b']) expect(lab(`fault ${line}`).code).toBe(0)
      expect(unread()).toEqual([])
      expect(lab('fault continue b').code).toBe(0)
      if (mode !== 'netns') return
      process.kill(status().nodes[1].pid, 'SIGKILL')
      await until(() => status().nodes[1].state === 'dead', 'the end of b')
      expect(unread()).toEqual(['b verdict'])
      expect(lab('fault start b').code).toBe(0)
      expect(unread()).toEqual(['b verdict of an earlier process'])
    })

    it('--name runs the file a second time', () => {
      expect(lab('up lab.yaml --name pnfault2').code).toBe(0)
      expect(lab('down lab.yaml').text).toContain('the lab pnfault is gone')
      expect(lab('ping pnfault2').code).toBe(0)
    })
  },
)
